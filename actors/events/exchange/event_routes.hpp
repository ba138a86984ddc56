#pragma once
#include "schemas/cluster_facts.hpp"

#include <set>

namespace muster::events {

/// Where a member gets the events of the other members.
struct event_routes {
  /// The members that have a session with this member, and whose build exchanges events.
  std::set<member_id> sessions{};
  /// The member that passes on the events of all others. Unset: each member sends its own.
  member_id relay{};
  /// In a large cluster, a member subscribes only while a client or another member listens.
  bool is_on_demand = false;
};

/// Returns the event hub that `self` uses: itself, or one of `online`. Unset if the cluster has
/// fewer than two event hubs, or none is online.
member_id event_hub_for(member_id self, const cluster_facts& facts,
                        const std::set<member_id>& online);

event_routes routes_for(member_id self, const cluster_facts& facts, member_id leader,
                        std::set<member_id> sessions);

}  // namespace muster::events
