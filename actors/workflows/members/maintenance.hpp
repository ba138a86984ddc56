#pragma once
#include "actors/workflows/context.hpp"
#include "storage/threads/shared_map.hpp"

/// Helpers that evacuation, restore and failover share: changing a member's state, and working on
/// many instances.
namespace muster::workflows {

/// Returns the text to store in `lost_key` for a member that was in `state` when it was lost.
const char* name_of_state(member_state state);
/// Returns the state that the value of the member's `lost_key` stands for.
member_state state_before_loss(const member& m);
/// Clears this member's `lost_key`, so that from then on only an operator decides whether the
/// member is in service.
status clear_lost_state(const context& ctx, const caller& by);
/// Changes the state of this member.
/// @errors errc::changed if the member is not in the state `from`
status change_own_state(const context& ctx, const caller& by, member_state from, member_state to);

/// Returns whether a plan of `muster maintain` has evacuated the member, or is doing so.
bool is_in_rolling_maintenance(const state_view& s, member_id id);
/// Returns whether the instance's start has failed for a reason that its restricted project has to
/// remove.
bool has_tenant_fault(const state_view& s, const instance& i);

/// Fails if a disk of the instance is in a pool that hangs on this member. Work on that instance
/// would delay the work on all others.
/// @param is_root_only ignores the volumes, which a stop does not access
status check_pools_answer(const context& ctx, const instance& i, bool is_root_only = false);

/// Ensures that only one evacuation or restore runs on this member: the caller may proceed as long
/// as it holds the returned pointer. Returns null if such an operation is running, or has ended
/// since the record `me` was read.
std::shared_ptr<void> begin_maintenance(const context& ctx, const member& me);
/// Returns a view of the cluster state that a quorum has confirmed. After the server starts, that
/// can take minutes.
result<std::unique_ptr<state_view>> confirmed_view(const context& ctx,
                                                   const node::operations::handle& h);
void report_progress(node::operations::handle& h, const std::string& text);

/// Collects an error message for each instance that failed. Thread-safe.
class instance_failures {
public:
  void add(const state_view& s, const instance& i, const std::string& why);
  [[nodiscard]] bool empty() const { return text().empty(); }
  /// Returns all failures as "project/name: why; …".
  [[nodiscard]] std::string text() const;

private:
  storage::shared_map<object_id, std::string> by_instance_;
};

using instance_work = std::function<void(const instance&)>;
/// Calls `work` for the instances in stop order: all instances of one `boot.stop.priority` finish
/// before the next priority begins.
void in_stop_order(const state_view& s, const std::vector<instance>& all,
                   const instance_work& work);
/// Calls `work` for the instances in boot order, with their boot delays.
/// @errors errc::refused if the operation is cancelled
status in_start_order(const state_view& s, const std::vector<instance>& all,
                      const node::operations::handle& h, const instance_work& work);
/// Returns the instances that must be started by `in_start_order` rather than at once: those that
/// are meant to run and have a position in the boot order. Returns none if there are fewer than
/// two.
std::set<object_id> ordered_starts(const state_view& s, const std::vector<instance>& all);

}  // namespace muster::workflows
