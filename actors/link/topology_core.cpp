#include "actors/link/topology_core.hpp"

#include <algorithm>

namespace muster::link {

namespace {

constexpr std::size_t asked_in_a_turn = 3;

void sort_ids(std::vector<member_id>& ids) {
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
}

}  // namespace

bool topology::is_hub(member_id id) const {
  return std::binary_search(hubs.begin(), hubs.end(), id);
}

bool topology::links(member_id self, member_id other) const {
  return !is_large || is_hub(self) || is_hub(other);
}

bool topology::is_witness(member_id self) const {
  return is_large && (leader ? leader == self : is_hub(self));
}

topology large_topology(const raft::configuration& in_log, const raft::configuration& applied,
                        member_id leader, std::vector<member_id> event_hubs) {
  topology made{true, std::move(event_hubs), leader};
  for (const auto* one : {&in_log, &applied})
    for (const auto* set : {&one->voters, &one->outgoing, &one->standbys})
      made.hubs.insert(made.hubs.end(), set->begin(), set->end());
  if (leader) made.hubs.push_back(leader);
  sort_ids(made.hubs);
  return made;
}

topology with_extra_hubs(topology narrow, member_id self, const std::vector<member_id>& all,
                         std::uint64_t turn) {
  auto others = all;
  std::erase_if(others, [&](member_id id) { return id == self || narrow.is_hub(id); });
  for (std::size_t i = 0; i < std::min(asked_in_a_turn, others.size()); ++i)
    narrow.hubs.push_back(others[((self.value + turn) * asked_in_a_turn + i) % others.size()]);
  sort_ids(narrow.hubs);
  return narrow;
}

}  // namespace muster::link
