#include "actors/host/limits/limits_core.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

constexpr std::uint64_t period_us = 100'000;

struct allowance {
  std::uint64_t percent = 100;  ///< of what others have, while the processors are short
  std::uint64_t quota_us = 0;   ///< of each period; 0: without a bound
  std::uint64_t period_us = instances::period_us;
};

/// "50%", or "25ms/100ms".
allowance allowance_of(const std::string& text) {
  allowance a;
  if (text.ends_with('%'))
    a.percent = units::number(text.substr(0, text.size() - 1), 100).value_or(100);
  const auto slash = text.find("ms/");
  if (slash == std::string::npos || !text.ends_with("ms")) return a;
  const auto time = units::number(text.substr(0, slash));
  const auto period = units::number(text.substr(slash + 3, text.size() - slash - 5));
  if (time && period && *time != 0 && *period != 0)
    a.quota_us = *time * 1000, a.period_us = *period * 1000;
  return a;
}

std::uint64_t priority_in(const string_map& config, const char* key, std::uint64_t otherwise) {
  return units::number(value_in(config, key), 10).value_or(otherwise);
}

void add_cpu(std::vector<group_limit>& all, const string_map& config) {
  const auto a = allowance_of(value_in(config, "limits.cpu.allowance"));
  const bool has_quota = a.quota_us != 0;
  const auto period = std::to_string(a.period_us);
  const auto quota = std::to_string(a.quota_us);
  all.push_back({{"cpu.cfs_period_us", period}, {}, has_quota, true});
  all.push_back({{"cpu.cfs_quota_us", has_quota ? quota : "-1"},
                 {"cpu.max", (has_quota ? quota : "max") + " " + period},
                 has_quota,
                 true});
  // The last of eleven steps is what everybody has.
  const auto steps = a.percent * (priority_in(config, "limits.cpu.priority", 10) + 1);
  const auto share = [&](std::uint64_t usual) {
    return std::to_string(std::max<std::uint64_t>(usual * steps / 1100, 2));
  };
  all.push_back({{"cpu.shares", share(1024)}, {"cpu.weight", share(100)}, steps != 1100, true});
}

void add_swap(std::vector<group_limit>& all, const string_map& config, std::uint64_t hard_bytes,
              const std::string& usual) {
  const auto swap = value_in(config, "limits.memory.swap");
  const bool may_swap = units::flag(swap).value_or(true);
  const auto room = units::flag(swap) ? std::nullopt : units::bytes(swap);
  const auto priority = units::number(value_in(config, "limits.memory.swap.priority"), 10);
  // The highest is what everybody has; the kernel's number says how readily, not how late.
  const auto ready = !may_swap ? "0" : priority ? std::to_string(70 - *priority) : usual;
  all.push_back({{"memory.swappiness", ready}, {}, !may_swap || priority});
  all.push_back({{},
                 {"memory.swap.max", !may_swap ? "0"
                                     : room    ? std::to_string(*room)
                                               : "max"},
                 !may_swap || room});
  if (room && hard_bytes != 0)
    all.push_back({{"memory.memsw.limit_in_bytes", std::to_string(hard_bytes + *room)}, {}, true});
}

void add_memory(std::vector<group_limit>& all, const string_map& config, std::uint64_t total,
                const std::string& swappiness) {
  const auto set = units::bytes_or_percent(value_in(config, "limits.memory"), total).value_or(0);
  const auto bytes = set == 0 ? 0 : std::max(set, memory_bytes_min);
  const bool is_soft = value_in(config, "limits.memory.enforce") == "soft";
  const auto add = [&](const char* v1, const char* v2, bool is_set) {
    const auto text = std::to_string(bytes);
    all.push_back({{v1, is_set ? text : "-1"}, {v2, is_set ? text : "max"}, is_set, true});
  };
  // Version 1 bounds memory and swap together, which may never be less than memory alone.
  all.push_back({{"memory.memsw.limit_in_bytes", "-1"}, {}});
  add("memory.limit_in_bytes", "memory.max", bytes != 0 && !is_soft);
  add("memory.soft_limit_in_bytes", "memory.high", bytes != 0 && is_soft);
  add_swap(all, config, is_soft ? 0 : bytes, swappiness);
}

void add_others(std::vector<group_limit>& all, const string_map& config) {
  const auto processes = units::number(value_in(config, "limits.processes"));
  const auto most = processes ? std::to_string(*processes) : "max";
  all.push_back({{"pids.max", most}, {"pids.max", most}, processes.has_value(), true});
  const auto priority = priority_in(config, "limits.disk.priority", 5);
  const auto weight = std::to_string(priority == 0 ? 10 : priority * 100);
  all.push_back({{"blkio.weight", weight}, {"io.weight", "default " + weight}, priority != 5});
  for (const std::string size : {"64KB", "1MB", "2MB", "1GB"}) {
    const auto bytes = units::bytes(value_in(config, "limits.hugepages." + size));
    const auto file = "hugetlb." + size;
    all.push_back({{file + ".limit_in_bytes", bytes ? std::to_string(*bytes) : "-1"},
                   {file + ".max", bytes ? std::to_string(*bytes) : "max"},
                   bytes.has_value()});
  }
}

}  // namespace

std::int64_t cpu_ns_a_second(const string_map& config, std::int64_t cpus) {
  constexpr std::int64_t second_ns = 1'000'000'000;
  const auto text = value_in(config, "limits.cpu");
  const auto set = units::cpu_set(text);
  const auto count = units::number(text);
  const auto own = count ? static_cast<std::int64_t>(*count)
                   : set ? static_cast<std::int64_t>(set->size())
                         : cpus;
  const auto a = allowance_of(value_in(config, "limits.cpu.allowance"));
  if (a.quota_us == 0) return own * second_ns;
  return second_ns / static_cast<std::int64_t>(a.period_us) * static_cast<std::int64_t>(a.quota_us);
}

std::vector<group_limit> limits_of(const string_map& config, std::uint64_t memory_bytes,
                                   const std::string& swappiness) {
  std::vector<group_limit> all;
  add_cpu(all, config);
  add_memory(all, config, memory_bytes, swappiness);
  add_others(all, config);
  return all;
}

}  // namespace muster::instances
