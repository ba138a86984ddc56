#pragma once
#include "actors/workflows/calls.hpp"
#include "actors/workflows/context.hpp"
#include "schemas/box/container.hpp"
#include "schemas/intent.hpp"

/// Moves instances to other members.
namespace muster::workflows {

/// When an instance that was running starts on its new member. With `later`, the caller starts the
/// instance, in boot order.
enum class start_after_move : unsigned char { at_once, later };

/// How a move treats a running virtual machine.
struct move_policy {
  bool is_live_only = false;  ///< refuse the move rather than restart the VM
  /// If not empty, the VM is restarted, and this text is recorded as the reason.
  std::string restart_reason{};
  /// A user chose the target, so `check_keeps_disks` is skipped, and the target's host is checked.
  bool is_aimed_by_user = false;
  /// If set, the instance changes to this project before its files are sent.
  project_id new_project{};
  std::string new_pool{};  ///< for the root disk; only in a live migration
};

/// Checks that nothing prevents the instance from moving to the member.
/// @param with_volumes whether the instance's custom volumes may move too; otherwise the instance
/// uses the target's volumes
/// @errors errc::bad_request, errc::unavailable
status check_move(const state_view& s, const instance& i, const member& to,
                  bool with_volumes = false);
/// Fails if the VM writes to a volume, and the member `to` has a different volume of the same name.
/// A user may move a VM to such a member, but automatic moves never do.
/// @errors errc::bad_request
status check_keeps_disks(const state_view& s, const instance& i, const member& to);
/// Moves a stopped instance of this member to `to`. Blocks the calling thread.
/// @param start whether to start the instance there
/// @errors errc::bad_request with the obstacle
status move_stopped_instance(const context& ctx, const caller& by, const instance& i,
                             const member& to, bool start = false);
/// Moves the instance to `to`, and starts it there if it was running. Idempotent.
/// @param notes changes to the instance's configuration: a key with a value is set before the move,
/// and a key with an empty value is removed after the move
status relocate(const context& ctx, const caller& by, const instance& i, const member& to,
                const string_map& notes, start_after_move start = start_after_move::at_once,
                const move_policy& policy = {});
/// Moves the instance to `to` as `relocate` does. If the move fails, an instance that was running
/// keeps running on its current member.
status relocate_or_stay(const context& ctx, const caller& by, const instance& i, const member& to,
                        start_after_move start = start_after_move::at_once,
                        const move_policy& policy = {});
/// Asks the owner `from`, which may be this member, to run `relocate_or_stay`. Blocks the calling
/// thread.
status request_relocation(const context& ctx, const caller& by, const instance& i,
                          const member& from, const std::string& to,
                          start_after_move start = start_after_move::at_once);
/// Stops the instance on this member, and records that it was running. Idempotent. Blocks the
/// calling thread.
status stop_for_move(const context& ctx, const caller& by, const instance& i, bool force);
/// Like `stop_for_move`, but saves the memory of a running VM.
status stop_with_memory(const context& ctx, const caller& by, const instance& i);
/// Starts the instance on this member unless it is already running. It may be running if an earlier
/// attempt was killed after requesting the start. Blocks the calling thread.
status ensure_running(const context& ctx, const caller& by, const instance& i);
/// Finishes a move whose coordinator is gone: starts the instance on its new owner if it was
/// running.
status start_on_new_owner(const context& ctx, const caller& by, const instance& i);
/// Sets configuration keys of an instance; an empty value removes the key. Blocks the calling
/// thread.
status edit_config(const context& ctx, const caller& by, const row_key& key,
                   const string_map& changes);

/// A transfer of a local instance's files to another member.
struct outgoing_transfer {
  instance of;
  /// The instance that the files will belong to. The target needs this instance's image.
  instance becomes;
  member to;
  std::optional<calls::refresh> refresh;  ///< set if the files refresh a copy; unset for a move
  std::string own_tree{};  ///< name of the instance's directory on the target; empty keeps the name
  bool with_snapshots = true;
  /// The new owner; unset if the instance stays on this member, where it may keep running.
  member_id owner{};
  /// If set, the path of a local file that lists the files which the target already has. Only the
  /// differences from that list are sent: see `transfer_request`.
  std::string list{};
};
/// Sends the instance's files. Blocks the calling thread.
/// @errors errc::unavailable, errc::unknown_outcome
status send_instance_directories(const context& ctx, const caller& by, const outgoing_transfer& d);

// --- on the target member

/// Checks that the files received for the instance still exist.
/// @errors errc::conflict
status check_arrived_files(const context& ctx, const instance& i);
/// Completes a move on the target once all files have arrived, and starts the instance if `start`
/// is set.
status complete_arrival(const context& ctx, const caller& by, const instance& i, bool start);
/// Asks the instance's owner, which may be this member, to run `complete_arrival`. Blocks the
/// calling thread.
status request_arrival_completion(const context& ctx, const caller& by, const instance& i,
                                  const member& owner, bool start);

/// Stops an instance of this member as for a move, so that the instance stays protected. The caller
/// holds the claim of `replica_tracker::begin_move`; after its release, an instance that still has
/// the stop mark is started again.
status stop_briefly(const context& ctx, const caller& by, const instance& i);

}  // namespace muster::workflows
