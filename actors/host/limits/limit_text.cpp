#include "actors/host/limits/limit_text.hpp"

#include "actors/host/limits/cpu_assignment.hpp"
#include "actors/host/limits/disk_bursts.hpp"
#include "actors/host/limits/rates.hpp"
#include "schemas/basic/units.hpp"

#include <cstdlib>

namespace muster::instances::limit_text {

namespace {

std::optional<std::uint64_t> parse_priority(const string_map& config, const char* key) {
  constexpr std::uint64_t priority_max = 10;
  return units::number(value_in(config, key), priority_max);
}

process_limits parse_process_limits(const string_map& config) {
  process_limits all;
  all.cpu = parse_cpu_limits(config);
  all.disk_priority = parse_priority(config, "limits.disk.priority").value_or(all.disk_priority);
  if (const auto text = value_in(config, "limits.memory.oom_priority"); !text.empty())
    all.oom_priority = std::strtol(text.c_str(), nullptr, 10);
  return all;
}

}  // namespace

std::optional<memory_size> parse_memory(std::string_view text) {
  // A percentage of 100 bytes is the percentage itself.
  const auto amount = units::bytes_or_percent(text, 100);
  if (!amount) return std::nullopt;
  return memory_size{*amount, text.ends_with('%')};
}

std::optional<cpu_allowance> parse_allowance(std::string_view text) {
  if (text.ends_with('%')) {
    const auto percent = units::number(text.substr(0, text.size() - 1), 100);
    if (!percent) return std::nullopt;
    return cpu_allowance{.percent = *percent};
  }
  const auto slash = text.find("ms/");
  if (slash == std::string_view::npos || !text.ends_with("ms")) return std::nullopt;
  const auto quota_ms = units::number(text.substr(0, slash)).value_or(0);
  const auto period_ms = units::number(text.substr(slash + 3, text.size() - slash - 5)).value_or(0);
  if (quota_ms == 0 || period_ms == 0) return std::nullopt;
  return cpu_allowance{.quota_us = quota_ms * 1000, .period_us = period_ms * 1000};
}

cpu_limits parse_cpu_limits(const string_map& config) {
  cpu_limits all;
  const auto cpus = value_in(config, "limits.cpu");
  all.count = units::number(cpus);
  if (const auto pinned = units::cpu_set(cpus)) all.pinned.assign(pinned->begin(), pinned->end());
  const auto nodes = value_in(config, "limits.cpu.nodes");
  const auto named = parse_cpu_list(nodes);
  all.nodes.assign(named.begin(), named.end());
  all.is_node_balanced = nodes == "balanced";
  all.allowance = parse_allowance(value_in(config, "limits.cpu.allowance")).value_or(all.allowance);
  all.priority = parse_priority(config, "limits.cpu.priority").value_or(all.priority);
  return all;
}

container_limits parse_container_limits(const string_map& config) {
  container_limits all;
  all.memory = parse_memory(value_in(config, "limits.memory")).value_or(all.memory);
  all.is_memory_soft = value_in(config, "limits.memory.enforce") == "soft";
  const auto swap = value_in(config, "limits.memory.swap");
  if (const auto may_swap = units::flag(swap))
    all.may_swap = *may_swap;
  else
    all.swap_bytes = units::bytes(swap);
  all.swap_priority = parse_priority(config, "limits.memory.swap.priority");
  all.processes = units::number(value_in(config, "limits.processes"));
  for (const std::string size : huge_page_sizes)
    if (const auto bytes = units::bytes(value_in(config, "limits.hugepages." + size)))
      all.huge_pages.push_back({size, *bytes});
  all.has_cpu_topology = value_in(config, "limits.cpu").find('=') != std::string::npos;
  return all;
}

vm_limits parse_vm_limits(const string_map& config) {
  vm_limits all;
  const auto cpus = value_in(config, "limits.cpu");
  if (const auto count = units::cpu_count(cpus)) {
    all.cpus = std::max<std::uint64_t>(1, *count);
    if (cpus.find('=') != std::string::npos) all.topology = cpus;
  }
  all.memory = parse_memory(value_in(config, "limits.memory")).value_or(all.memory);
  const auto hotplug = value_in(config, "limits.memory.hotplug");
  if (const auto is_allowed = units::flag(hotplug))
    all.allows_memory_hotplug = *is_allowed;
  else if (!hotplug.empty())
    all.memory_hotplug_bytes = units::bytes(hotplug);
  all.has_huge_pages = units::is_true(value_in(config, "limits.memory.hugepages"));
  return all;
}

void assign_limits(container& c) {
  c.limits = parse_process_limits(c.config);
  if (auto* part = c.if_container()) part->limits = parse_container_limits(c.config);
  auto* vm = c.if_vm();
  if (vm == nullptr) return;
  c.limits.cpu.count.reset();  // the number is that of the vCPUs, which may run on any host CPU
  vm->limits = parse_vm_limits(c.config);
}

string_map to_drive_record(const string_map& device) {
  string_map record;
  for (const std::string suffix : {"", ".burst", ".burst.length"})
    for (const auto& key : {"read" + suffix, "write" + suffix}) {
      auto value = value_in(device, "limits." + key);
      if (value.empty()) value = value_in(device, "limits.max" + suffix);
      if (!value.empty() || suffix.empty()) record[key] = value;
    }
  return record;
}

drive_throttle from_drive_record(const string_map& record, const std::string& direction) {
  return {disk_rate_of(value_in(record, direction)).value_or(disk_rate{}),
          disk_rate_of(value_in(record, direction + ".burst")).value_or(disk_rate{}),
          burst_seconds(value_in(record, direction + ".burst.length")).value_or(1)};
}

}  // namespace muster::instances::limit_text
