#include "actors/networks/isolation_watch.hpp"

#include "actors/networks/model_builder.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/network_kinds.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

/// Longer than an election.
constexpr auto tolerated_without_leader = std::chrono::seconds(10);

bool has_target_on_own_member(const network_model& model) {
  std::set<net::address> targets;
  for (const auto& service : model.services) {
    if (service.published.default_target) targets.insert(*service.published.default_target);
    for (const auto& mapping : service.published.ports)
      for (const auto& target : mapping.targets) targets.insert(target.address);
  }
  return std::ranges::any_of(model.ports, [&](const network_port& port) {
    return port.owner == model.self &&
           std::ranges::any_of(port.addresses,
                               [&](const net::address& own) { return targets.contains(own); });
  });
}

}  // namespace

bool isolation_watch::should_yield(const member_access& access, const acting_member& me) {
  if (access.has_leader()) {
    without_leader_since_.reset();
    return false;
  }
  const auto now = std::chrono::steady_clock::now();
  without_leader_since_ = without_leader_since_.value_or(now);
  if (now - *without_leader_since_ < tolerated_without_leader) return false;
  const auto& s = *me.view;
  if (std::exchange(checked_at_, s.applied()) != s.applied())
    has_local_target_ = std::ranges::any_of(s.all<network>(), [&](const network& row) {
      return !row.across.is_pending && kind_of_network(row.type).is_cluster_wide &&
             !state::uplink_network_of(s, row) &&
             has_target_on_own_member(build_model(s, row, me.self));
    });
  return !has_local_target_;
}

}  // namespace muster::networks
