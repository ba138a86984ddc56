#include "actors/host/limits/disk_bursts.hpp"

#include "actors/host/limits/rates.hpp"
#include "schemas/basic/units.hpp"

namespace muster::instances {

std::optional<std::uint64_t> burst_seconds(std::string_view text) {
  constexpr std::uint64_t day = 86'400;
  std::uint64_t total = 0;
  for (const auto& [unit, seconds] : {std::pair{'h', 3600U}, {'m', 60U}, {'s', 1U}}) {
    const auto end = text.find(unit);
    if (end == text.npos) continue;
    total += units::number(text.substr(0, end), day).value_or(day + 1) * seconds;
    text.remove_prefix(end + 1);
  }
  return text.empty() && total != 0 && total <= day ? std::optional(total) : std::nullopt;
}

std::string burst_conflict(const string_map& device) {
  bool has_burst = false;
  for (const std::string key : {"limits.read", "limits.write"}) {
    const auto rate = [&](const std::string& suffix) {
      const auto own = value_in(device, key + suffix);
      return disk_rate_of(own.empty() ? value_in(device, "limits.max" + suffix) : own);
    };
    const auto burst = rate(".burst");
    if (!burst && !value_in(device, key + ".burst.length").empty())
      return key + ".burst.length needs " + key + ".burst";
    if (!burst) continue;
    has_burst = true;
    const auto sustained = rate("").value_or(disk_rate{});
    for (const auto unit : {&disk_rate::bytes, &disk_rate::operations})
      if ((*burst).*unit != 0 && (sustained.*unit == 0 || sustained.*unit > (*burst).*unit))
        return key + ".burst needs a lower sustained limit of the same unit in " + key;
  }
  return has_burst || value_in(device, "limits.max.burst.length").empty()
             ? ""
             : "limits.max.burst.length needs a burst limit";
}

}  // namespace muster::instances
