#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/failover/verdict.hpp"

/// Gathers the facts about instances and judges them. These functions block.
namespace muster::failover {

struct assessed {
  instance row;
  verdict outcome;
};

/// Returns the instances that have replicas, or ask for replicas or a failover.
/// @param owner none: on all members
std::vector<instance> instances_with_protection(const state_view& s, member_id owner = {});
/// Judges instances that are lost together.
result<std::vector<assessed>> assess(const workflows::context& ctx, const state_view& s,
                                     const std::vector<instance>& all, const outage& assumed);
/// Judges each instance as if only its own member were lost. @param gathered receives the facts
result<std::vector<assessed>> assess_each_member(const workflows::context& ctx, const state_view& s,
                                                 const std::vector<instance>& all,
                                                 facts* gathered = nullptr);
/// Returns for how long the member has been silent, or 0 if nobody knows. If this member has not
/// heard it since its own start, it asks the others.
std::uint64_t silent_ms_of(const workflows::context& ctx, member_id other);

}  // namespace muster::failover
