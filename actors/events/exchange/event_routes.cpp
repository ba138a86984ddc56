#include "actors/events/exchange/event_routes.hpp"

#include <algorithm>

namespace muster::events {

namespace {

/// The spares of a large cluster have no sessions with each other, so they need a relay even
/// without an event hub.
member_id relay_of_large_cluster(member_id self, const cluster_facts& facts, member_id leader,
                                 const std::set<member_id>& sessions) {
  if (leader == self || sessions.contains(leader)) return leader;
  const auto is_linked_to_all = [&](member_id id) {
    const auto* known = facts.find(id);
    return known && !known->role.empty() && known->role != "spare";
  };
  const auto other = std::ranges::find_if(sessions, is_linked_to_all);
  return is_linked_to_all(self) || other == sessions.end() ? self : *other;
}

}  // namespace

member_id event_hub_for(member_id self, const cluster_facts& facts,
                        const std::set<member_id>& online) {
  auto hubs = facts.event_hubs();
  if (std::ranges::count(hubs, self) != 0) return self;
  std::erase_if(hubs, [&](member_id id) { return !online.contains(id); });
  return hubs.empty() ? member_id{} : hubs[self.value % hubs.size()];
}

event_routes routes_for(member_id self, const cluster_facts& facts, member_id leader,
                        std::set<member_id> sessions) {
  auto relay = event_hub_for(self, facts, sessions);
  if (!relay && facts.is_large()) relay = relay_of_large_cluster(self, facts, leader, sessions);
  return {std::move(sessions), relay == self ? member_id{} : relay, facts.is_large()};
}

}  // namespace muster::events
