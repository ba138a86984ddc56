#include "actors/scheduler/what_if.hpp"

#include <algorithm>
#include <tuple>

namespace muster::scheduler {

roles_then roles_without(const std::set<member_id>& lost, const cluster_roles& of) {
  roles_then then;
  then.voters = of.now.voters.size();
  then.after = of.now;
  auto leader = lost.contains(of.leader) ? member_id{} : of.leader;
  for (const auto id : of.now.voters) {
    const bool is_online =
        std::ranges::any_of(of.members, [&](const auto& m) { return m.id == id && m.is_online; });
    if (lost.contains(id) || !is_online) continue;
    ++then.left;
    if (!leader) leader = id;
  }
  if (!then.has_quorum()) return then;  // nobody leads, so nobody changes roles
  auto members = of.members;
  for (auto& m : members) m.is_online = m.is_online && !lost.contains(m.id);
  constexpr int changes_max = 10;
  for (int i = 0; i < changes_max; ++i) {
    auto next = roles::plan(then.after, members, leader, of.wanted);
    if (!next) break;
    then.after = std::move(next->next);
    for (auto& [id, why] : next->reasons) then.reasons[id] = std::move(why);
  }
  return then;
}

std::vector<resettled> resettle(fleet members, const std::set<member_id>& lost,
                                std::vector<stranded> all) {
  for (const auto id : lost) members.forget(id);
  auto hosts = members.hosts();
  for (auto& h : hosts) h.is_online = h.is_online && !lost.contains(h.id);
  members.set_hosts(std::move(hosts));
  std::sort(all.begin(), all.end(), [](const stranded& a, const stranded& b) {
    const auto size = [](const load& l) { return std::tuple(l.memory, l.disk, l.cpus); };
    return size(a.what.takes) != size(b.what.takes) ? size(a.what.takes) > size(b.what.takes)
                                                    : a.name < b.name;
  });
  std::vector<resettled> made;
  for (const auto& one : all) {
    auto there = place(members, one.what);
    if (there.chosen) members.take(there.chosen, one.what.takes);
    made.push_back({one.name, one.on, std::move(there)});
  }
  return made;
}

}  // namespace muster::scheduler
