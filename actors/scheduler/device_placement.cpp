#include "actors/scheduler/device_placement.hpp"

#include "actors/state/device_pool.hpp"

namespace muster::scheduler {

placement choose_with_devices(const state_view& s, const fleet& members, const placement_wish& what,
                              const std::vector<std::pair<member_id, device_request>>& promised) {
  using enum state::device_usage;
  placement placed;
  for (const auto counted : {configured, starting, ignored}) {
    if (placed.chosen || (counted == ignored && what.will_start)) break;
    auto request = what.devices;
    if (counted == configured)
      for (auto& [name, device] : request.devices) device["required"] = "true";
    auto list = filter(members, what.bounds, what.target);
    std::map<member_id, std::string> obstacles;
    std::erase_if(list.left, [&](std::uint32_t at) {
      const auto id = members.hosts()[at].id;
      state::device_pool pool(s, id, counted);
      for (const auto& [on, other] : promised)
        if (on == id && counted == configured) pool.reserve(other);
      // An instance that stays stopped can wait for its hardware on a member that was named, or is
      // the only one.
      if (counted == ignored && (what.target || members.hosts().size() == 1)) return false;
      const auto taken = pool.take(request);
      if (taken) return false;
      obstacles[id] = taken.error().detail;
      list.out.push_back({at, 0});
      return true;
    });
    placed =
        choose(members, what.bounds, list, what.only_look ? members.hosts().size() : verdicts_kept);
    for (auto& one : placed.verdicts)
      if (obstacles.contains(one.id)) one.rejected_by = obstacles.at(one.id);
  }
  return placed;
}

}  // namespace muster::scheduler
