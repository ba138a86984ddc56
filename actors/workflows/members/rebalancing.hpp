#pragma once
#include "actors/scheduler/balance.hpp"
#include "actors/workflows/context.hpp"

/// Moves instances from heavily loaded members to others, if the instances allow rebalancing.
namespace muster::workflows {

/// The moves that a rebalancing would make now, with the data that they are based on.
struct balance_plan {
  std::vector<scheduler::host> hosts;
  std::vector<scheduler::movable> movable;
  std::vector<scheduler::shift> moves;
};
/// Returns the plan with the destinations that the placement scriptlet would choose.
result<balance_plan> predict_balance(const context& ctx, const state_view& s);
std::string name_of_host(const balance_plan& p, member_id id);

/// Starts an operation that plans a rebalancing and carries out its moves.
result<node::operation> rebalance(const context& ctx, const caller& by);
/// Starts a rebalancing if this member is the leader and `cluster.rebalance.interval` says that a
/// rebalancing is due.
/// @param minute minutes since this server started
void rebalance_if_due(const context& ctx, std::uint64_t minute);

}  // namespace muster::workflows
