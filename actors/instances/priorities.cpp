#include "actors/instances/priorities.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"

#include <cstdlib>

namespace muster::instances {

boot_wish boot_position(const state_view& s, const instance& row) {
  constexpr std::uint64_t value_max = 86'400;
  const auto config = expand(s, row).config;
  const auto priority = value_in(config, "boot.autostart.priority");
  const auto delay = value_in(config, "boot.autostart.delay");
  if (priority.empty() && delay.empty()) return {row.head.id, boot_order::before_all, 0};
  const auto in = s.row<project>({}, {row.head.project.value});
  const auto delay_s =
      in && state::may_hold_back(*in) ? units::number(delay, value_max).value_or(0) : 0;
  return {row.head.id, units::number(priority, value_max).value_or(0), 1000 * delay_s};
}

std::vector<std::vector<std::size_t>> stop_groups(const std::vector<string_map>& configs) {
  std::map<std::int64_t, std::vector<std::size_t>, std::greater<>> by_priority;
  for (std::size_t n = 0; n < configs.size(); ++n)
    by_priority[std::strtoll(value_in(configs[n], "boot.stop.priority").c_str(), nullptr, 10)]
        .push_back(n);
  std::vector<std::vector<std::size_t>> groups;
  groups.reserve(by_priority.size());
  for (auto& [priority, group] : by_priority) groups.push_back(std::move(group));
  return groups;
}

}  // namespace muster::instances
