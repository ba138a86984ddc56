#pragma once
#include "actors/workflows/instances/creation.hpp"

/// Creates instances as copies of this member's instances or their snapshots.
namespace muster::workflows {

/// The source of a copy: an instance with its snapshots, or a single snapshot.
struct copy_source {
  instance of;
  std::optional<instance_snapshot> at{};
  std::vector<instance_snapshot> kept{};
};

/// Creates the copy on the source's member, then moves it to `to`. A failure leaves nothing behind.
/// Blocks the calling thread.
status copy_instance(const context& ctx, const caller& by, const instance& i,
                     const copy_source& from, const member& to, bool start,
                     const member_chooser& choose_again);

/// Returns the members to which a copy cannot move from the member of its source, or on which it
/// could not start. May ask the members, and block for two seconds.
std::vector<member_id> members_unfit_for_copy(const context& ctx, const state_view& s,
                                              const instance& copy, instance source);

}  // namespace muster::workflows
