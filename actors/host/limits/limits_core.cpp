#include "actors/host/limits/limits_core.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

void add_cpu(std::vector<group_limit>& all, const cpu_limits& limits) {
  const auto& a = limits.allowance;
  const bool has_quota = a.quota_us != 0;
  const auto period = std::to_string(a.period_us);
  const auto quota = std::to_string(a.quota_us);
  all.push_back({{"cpu.cfs_period_us", period}, {}, has_quota, true});
  all.push_back({{"cpu.cfs_quota_us", has_quota ? quota : "-1"},
                 {"cpu.max", (has_quota ? quota : "max") + " " + period},
                 has_quota,
                 true});
  // The last of eleven steps is what everybody has.
  const auto steps = a.percent * (limits.priority + 1);
  const auto share = [&](std::uint64_t usual) {
    return std::to_string(std::max<std::uint64_t>(usual * steps / 1100, 2));
  };
  all.push_back({{"cpu.shares", share(1024)}, {"cpu.weight", share(100)}, steps != 1100, true});
}

void add_swap(std::vector<group_limit>& all, const container_limits& own, std::uint64_t hard_bytes,
              const std::string& usual) {
  const bool may_swap = own.may_swap;
  const auto room = own.swap_bytes;
  const auto priority = own.swap_priority;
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

void add_memory(std::vector<group_limit>& all, const container_limits& own, std::uint64_t total,
                const std::string& swappiness) {
  const auto set = own.memory.bytes(total);
  const auto bytes = set == 0 ? 0 : std::max(set, memory_bytes_min);
  const bool is_soft = own.is_memory_soft;
  const auto add = [&](const char* v1, const char* v2, bool is_set) {
    const auto text = std::to_string(bytes);
    all.push_back({{v1, is_set ? text : "-1"}, {v2, is_set ? text : "max"}, is_set, true});
  };
  // Version 1 bounds memory and swap together, which may never be less than memory alone.
  all.push_back({{"memory.memsw.limit_in_bytes", "-1"}, {}});
  add("memory.limit_in_bytes", "memory.max", bytes != 0 && !is_soft);
  add("memory.soft_limit_in_bytes", "memory.high", bytes != 0 && is_soft);
  add_swap(all, own, is_soft ? 0 : bytes, swappiness);
}

void add_others(std::vector<group_limit>& all, const container_limits& own,
                std::uint64_t priority) {
  const auto processes = own.processes;
  const auto most = processes ? std::to_string(*processes) : "max";
  all.push_back({{"pids.max", most}, {"pids.max", most}, processes.has_value(), true});
  const auto weight = std::to_string(priority == 0 ? 10 : priority * 100);
  all.push_back({{"blkio.weight", weight}, {"io.weight", "default " + weight}, priority != 5});
  for (const std::string size : huge_page_sizes) {
    std::optional<std::uint64_t> bytes;
    for (const auto& limit : own.huge_pages)
      if (limit.page_size == size) bytes = limit.bytes;
    const auto file = "hugetlb." + size;
    all.push_back({{file + ".limit_in_bytes", bytes ? std::to_string(*bytes) : "-1"},
                   {file + ".max", bytes ? std::to_string(*bytes) : "max"},
                   bytes.has_value()});
  }
}

}  // namespace

std::int64_t cpu_ns_a_second(const cpu_limits& limits, std::int64_t cpus) {
  constexpr std::int64_t second_ns = 1'000'000'000;
  const auto own = limits.count             ? static_cast<std::int64_t>(*limits.count)
                   : !limits.pinned.empty() ? static_cast<std::int64_t>(limits.pinned.size())
                                            : cpus;
  const auto& a = limits.allowance;
  if (a.quota_us == 0) return own * second_ns;
  return second_ns / static_cast<std::int64_t>(a.period_us) * static_cast<std::int64_t>(a.quota_us);
}

std::vector<group_limit> limits_of(const process_limits& common, const container_limits& own,
                                   std::uint64_t memory_bytes, const std::string& swappiness) {
  std::vector<group_limit> all;
  add_cpu(all, common.cpu);
  add_memory(all, own, memory_bytes, swappiness);
  add_others(all, own, common.disk_priority);
  return all;
}

}  // namespace muster::instances
