#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Runs the scheduled sync of an instance of this member to one replica member, unless one is
/// running. Blocks. The result goes to the replica board, and to the log if it is a new failure.
void run_scheduled_sync(const context& ctx, const row_key& of, member_id to);

/// Syncs an instance of this member to all its replica members, or to `only`. Blocks, for at most
/// `limits::order_time_max`. On success those replicas hold everything written before the call.
/// @errors errc::not_found, errc::bad_request if there is no such replica member, errc::timed_out,
/// or the reason why a sync failed
status sync_now(const context& ctx, const row_key& of, std::optional<member_id> only);

/// Checks that the changes in an instance of this member can be determined for a sync.
/// @errors the reason why they cannot
status check_can_sync(const context& ctx, const instance& i);
inline bool can_sync(const context& ctx, const instance& i) { return check_can_sync(ctx, i).ok(); }
/// Returns the sync interval: the configured one, unless the file system needs a longer one.
std::chrono::milliseconds effective_interval(const context& ctx, const state_view& s,
                                             const instance& i);

enum class move_sync_phase : unsigned char {
  replicas,
  going_ahead,  ///< the instance is about to move
  the_rest,     ///< the instance has stopped: final sync
};
struct sync_result {
  std::uint64_t number = 0;
  clock::duration took{};
  string_map volumes{};  ///< as in `carry_instance`
};
/// Sends the changes to the member that is about to receive the instance. Blocks.
result<sync_result> sync_for_move(const context& ctx, const caller& by, const row_key& of,
                                  const member& to, move_sync_phase purpose);

}  // namespace muster::workflows
