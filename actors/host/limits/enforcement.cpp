#include "actors/host/limits/enforcement.hpp"

#include "actors/host/instance_devices/interfaces.hpp"
#include "actors/host/limits/block_devices.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/net/traffic_filters.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* disk_rate_keys = "limits.read, limits.write or limits.max of a disk";

/// Returns the configuration key from which a cgroup limit stems.
std::string key_of_limit(const container& c, const group_limit& limit) {
  constexpr std::pair<const char*, const char*> by_file[]{
      {"cpu.cfs_", "limits.cpu.allowance"},
      {"cpu.shares", "limits.cpu.allowance or limits.cpu.priority"},
      {"cpuset.", "limits.cpu"},
      {"memory.swap.max", "limits.memory.swap"},
      {"memory.memsw.", "limits.memory.swap"},
      {"memory.", "limits.memory"},
      {"pids.", "limits.processes"},
      {"blkio.weight", "limits.disk.priority"},
      {"blkio.throttle.", disk_rate_keys}};
  constexpr std::string_view huge_pages = "hugetlb.";
  const auto& file = limit.v1.file.empty() ? limit.v2.file : limit.v1.file;
  if (const auto* own = c.if_container(); own != nullptr && file == "memory.swappiness")
    return own->limits.may_swap ? "limits.memory.swap.priority" : "limits.memory.swap";
  if (file.starts_with(huge_pages))
    return "limits.hugepages." +
           file.substr(huge_pages.size(), file.rfind('.') - huge_pages.size());
  for (const auto& [prefix, key] : by_file)
    if (file.starts_with(prefix)) return key;
  return file;
}

/// Returns for each key that is set whether the kernel has any of its cgroup files.
std::map<std::string, bool> cgroup_support(const container& c) {
  const container_cgroups groups(c.data_dir, c.id);
  const auto exists = [&](const group_value& one) {
    return !one.file.empty() && !groups.text(one.file).empty();
  };
  std::map<std::string, bool> all;
  for (const auto& limit : all_limits(c))
    // The vCPUs of a VM are also pinned without a cpuset.
    if (limit.is_set && !(c.is_machine() && limit.v1.file == "cpuset.cpus"))
      all[key_of_limit(c, limit)] |= exists(limit.v1) || exists(limit.v2);
  return all;
}

/// Returns why I/O limits of a container's disks reach no block device.
std::set<std::string> disk_rate_obstacles(const container_part& own) {
  std::set<std::string> all;
  std::map<std::string, std::pair<disk_rate, disk_rate>> first_on_device;
  bool follows_upper = false;
  for (const auto& bound : own.bounds) {
    const std::pair rates{bound.read, bound.write};
    const bool exists = ::access(bound.path.c_str(), F_OK) == 0;
    // An overlay's mount point has no block device, and its writes go to the upper directory.
    const bool is_overlay =
        std::exchange(follows_upper, exists && bound.path.ends_with("/upper")) &&
        bound.path.ends_with("/rootfs");
    if (!exists || is_overlay || rates == std::pair<disk_rate, disk_rate>{}) continue;
    const auto devices = block_devices_of(bound.path);
    if (devices.empty()) all.insert("its file system has no block device");
    for (const auto& device : devices)
      if (first_on_device.try_emplace(device, rates).first->second != rates)
        all.insert("the limits of another disk on the same block device apply");
  }
  return all;
}

/// Returns the rate limits of a NIC that its host-side interface lacks.
std::vector<std::string> missing_nic_rates(const container& c, const nic& n) {
  if (n.ingress.rate == 0 && n.egress.rate == 0) return {};
  const auto where = host_side_of(c, n);
  const auto index = interface_index(where, n.host_name);
  if (index == 0) return {};  // the NIC is not attached
  std::vector<std::string> all;
  const auto check = [&](const char* key, const result<bool>& is_enforced) {
    if (!is_enforced || !*is_enforced)
      all.push_back(key + (" of " + n.device) + ": " +
                    (is_enforced ? "the kernel of this member has rejected the tc rule"
                                 : is_enforced.error().detail));
  };
  if (n.ingress.rate != 0) {
    const auto qdiscs = host_net::qdiscs_of(where, index);
    check("limits.ingress", qdiscs ? result<bool>(qdiscs->has_root) : qdiscs.error());
  }
  if (n.egress.rate != 0) check("limits.egress", host_net::has_ingress_filter(where, index));
  return all;
}

}  // namespace

bool has_nic_rates(const container& c) {
  return std::ranges::any_of(
      c.nics, [](const nic& n) { return n.ingress.rate != 0 || n.egress.rate != 0; });
}

bool lacks_basic_controller(const container& c) {
  return std::ranges::any_of(cgroup_support(c), [](const auto& one) {
    return !one.second && (one.first == "limits.memory" || one.first == "limits.cpu" ||
                           one.first == "limits.processes");
  });
}

status check_limits_enforced(const container& c, const status& applied) {
  std::string text;
  const auto add = [&](const std::string& cause) { text += (text.empty() ? "" : "; ") + cause; };
  const auto support = cgroup_support(c);
  for (const auto& [key, is_supported] : support)
    if (!is_supported) add(key + ": the cgroups of this member do not support the limit");
  if (const auto* own = c.if_container())
    for (const auto& why : disk_rate_obstacles(*own)) add(disk_rate_keys + (": " + why));
  for (const auto& n : c.nics)
    for (const auto& cause : missing_nic_rates(c, n)) add(cause);
  if (!applied && applied.error().code == errc::refused &&
      (!support.empty() || c.limits.oom_priority))
    add(applied.error().detail);
  return text.empty() ? ok() : fail(errc::refused, text);
}

}  // namespace muster::instances
