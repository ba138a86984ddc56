#pragma once
#include "actors/instances/recovery/lost.hpp"
#include "actors/workflows/context.hpp"

/// Lets an instance or volume that is held after a rollback continue from the files on this member.
/// All functions block, and the caller holds the lock of `begin_recovery`.
namespace muster::workflows {

enum class replica_rank : std::uint8_t {
  kept,       ///< a replica that turns out to be newer holds the instance again
  outranked,  ///< an operator has chosen the files, so that the next syncs replace all replicas
};

/// Accepts the files of an object of this member, and those of an instance's volumes.
/// @errors errc::bad_request: the object is not held; errc::not_found: it has no files here
status accept_own_files(const context& ctx, const caller& by, const row_key& of,
                        replica_rank replicas);

/// Returns the held record that the files belong to, if there is one.
std::optional<object> held_record_for(const state_view& s, member_id self,
                                      const instances::lost_one& found);
/// Changes the record `held` to refer to the files `found`, which may be stored in another pool or
/// have another uuid.
status accept_found_files(const context& ctx, const caller& by, const object& held,
                          const instances::lost_one& found, replica_rank replicas);

}  // namespace muster::workflows
