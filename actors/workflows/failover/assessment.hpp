#pragma once
#include "actors/workflows/failover/start_planner.hpp"

/// Asks the members about their replicas and hosts, and decides from the answers whether instances
/// can fail over. These functions block the calling thread.
namespace muster::failover {

struct assessed {
  instance row;
  verdict outcome;
  /// The choice of the scheduler and the scriptlet; filled by the functions of
  /// failover_targets.hpp.
  result<planned_start> start = planned_start{};
};

/// Returns the instances that have replicas, or ask for replicas or a failover.
/// @param owner limits the result to this member's instances; unset for all members
std::vector<instance> instances_with_protection(const state_view& s, member_id owner = {});
/// Returns the test by which `instances_with_protection` selects. The view must outlive the test.
std::function<bool(const instance&)> protection_test(const state_view& s);
/// Decides for each instance whether it can fail over, assuming that all these instances are lost
/// at the same time. The targets are those that apply without a placement scriptlet. The result is
/// in the order of `boot.autostart.priority`.
/// @param gathered receives the facts that the members reported
result<std::vector<assessed>> assess(const workflows::context& ctx, const state_view& s,
                                     const std::vector<instance>& all, const outage& assumed,
                                     facts* gathered = nullptr);
/// Returns the failover verdict for each instance, assuming that only the instance's own member is
/// lost.
/// @param gathered receives the facts that the members reported
result<std::vector<assessed>> assess_each_member(const workflows::context& ctx, const state_view& s,
                                                 const std::vector<instance>& all,
                                                 facts* gathered = nullptr);
/// Returns for how long the member `other` has been silent, or 0 if nobody knows. Asks the
/// remaining members if this process has never heard from `other`, and counts from the power cut of
/// all servers if no member has.
std::uint64_t silent_ms_of(const workflows::context& ctx, member_id other);

}  // namespace muster::failover
