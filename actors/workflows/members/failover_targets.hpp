#pragma once
#include "actors/workflows/failover/assessment.hpp"

/// Lets the scheduler and the placement scriptlet choose the targets of a failover. The failover
/// and its predictions share these functions, which block the calling thread.
namespace muster::failover {

enum class stage : unsigned char {
  prediction,
  preparation,  ///< the failover that follows keeps the choices that are still valid
  failover,
};

/// Returns whether the failover of the instance uses no replica, so that any member may receive it.
bool needs_placement(const state_view& s, const assessed& one);
/// Assesses instances that are lost at the same time, and chooses a target for each possible
/// failover. The scriptlet never changes whether an instance can fail over.
result<std::vector<assessed>> plan_failover(const workflows::context& ctx, const state_view& s,
                                            const std::vector<instance>& all, const outage& assumed,
                                            stage at);
/// Predicts the failover of each instance, assuming that only the instance's own member is lost.
result<std::vector<assessed>> predict_each_member(const workflows::context& ctx,
                                                  const state_view& s,
                                                  const std::vector<instance>& all);
/// Raises one warning for all instances whose target was chosen without the scriptlet. Resolves the
/// warning of an earlier failover if the scriptlet has not failed.
void report_scriptlet_errors(const workflows::context& ctx, const workflows::caller& by,
                             const state_view& s, const std::vector<assessed>& all);

}  // namespace muster::failover
