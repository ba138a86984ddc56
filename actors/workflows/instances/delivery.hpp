#pragma once
#include "actors/workflows/context.hpp"

/// Brings a new instance to its member if its files had to be created elsewhere: a copy is made
/// beside its source, and an import on the member that receives the file.
namespace muster::workflows {

/// Chooses another member for the instance, and stores the reason in its configuration.
using member_chooser =
    std::function<result<member>(instance& what, const std::vector<member_id>& excluded)>;

/// Moves the new instance to `to`, and starts it there if `start` is set. Blocks the calling
/// thread.
/// @param choose_again if set, replaces a member that cannot receive the instance
/// @returns false if `choose_again` has left the instance on this member; it was not started then
result<bool> deliver_instance(const context& ctx, const caller& by, const instance& i, member to,
                              bool start, const member_chooser& choose_again);

/// Deletes the new instances whose delivery was interrupted by a stop of this member. Their
/// creation has failed, and they have never run.
void delete_undelivered_instances(const context& ctx);

}  // namespace muster::workflows
