#pragma once
#include "actors/replicas/context.hpp"

namespace muster::replicas {

/// Runs the scheduled sync of a local instance to one replica member, unless such a sync is already
/// running. Blocks the calling thread. The result is recorded in the `replica_tracker`, and logged
/// if it is a new failure.
void run_scheduled_sync(const context& ctx, const row_key& of, member_id to);

/// Syncs an instance of this member to all its replica members, or to `only`. Blocks, for at most
/// `limits::order_time_max`. On success those replicas hold everything written before the call.
/// @errors errc::not_found, errc::bad_request if there is no such replica member, errc::timed_out,
/// or the reason why a sync failed
/// @param is_full does not rely on the data that a replica has, which repairs a damaged replica
status sync_now(const context& ctx, const row_key& of, std::optional<member_id> only,
                bool is_full = false, clock::time_point until = clock::time_point::max());

/// Checks that an instance of this member can be synced, which requires that its changed files can
/// be determined.
/// @errors the reason why the instance cannot be synced
status check_can_sync(const context& ctx, const instance& i);
inline bool can_sync(const context& ctx, const instance& i) { return check_can_sync(ctx, i).ok(); }
/// Returns the instance's sync interval: the configured interval, unless the file system needs a
/// longer interval.
std::chrono::milliseconds effective_interval(const context& ctx, const state_view& s,
                                             const instance& i);

enum class move_sync_phase : unsigned char {
  replicas,
  presync,     ///< an early sync, made while the instance that is about to move still runs
  final_sync,  ///< the final sync of a move, made after the instance has stopped
};
struct sync_result {
  std::uint64_t number = 0;
  clock::duration took{};
  /// The new directory uuid on the target for each moved volume and volume snapshot, by its old
  /// uuid.
  string_map volumes{};
};
/// Sends an instance's changed files to the member that it is about to move to. Blocks the calling
/// thread.
result<sync_result> sync_for_move(const context& ctx, const caller& by, const row_key& of,
                                  const member& to, move_sync_phase purpose);

}  // namespace muster::replicas
