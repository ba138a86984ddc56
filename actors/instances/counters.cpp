#include "actors/instances/counters.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "storage/identity.hpp"

#include <filesystem>
#include <sstream>

namespace muster::instances {

namespace {

/// Parses the "NAME VALUE" lines of a cgroup file.
cgroup_values parse_cgroup_values(const std::string& text) {
  std::istringstream words(text);
  cgroup_values all;
  std::uint64_t value = 0;
  for (std::string name; words >> name >> value;) all[name] = value;
  return all;
}

/// Parses the "8:0 rbytes=1 wbytes=2 rios=3 wios=4" lines of cgroup v2.
std::map<std::string, disk_use> parse_io_stat(const std::string& io_stat) {
  std::map<std::string, disk_use> all;
  std::istringstream lines(io_stat);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string device;
    words >> device;
    auto& d = all[device];
    for (std::string word; words >> word;) {
      const auto is = word.find('=');
      const auto value = units::number(word.substr(std::min(is + 1, word.size()))).value_or(0);
      const auto name = word.substr(0, is);
      if (name == "rbytes") d.read_bytes = value;
      if (name == "wbytes") d.written_bytes = value;
      if (name == "rios") d.reads = value;
      if (name == "wios") d.writes = value;
    }
  }
  return all;
}

/// Parses the "8:0 Read 1" lines of cgroup v1, which has separate files for bytes and counts.
void add_blkio_stat(std::map<std::string, disk_use>& all, const std::string& text,
                    std::uint64_t disk_use::* read, std::uint64_t disk_use::* written) {
  std::istringstream words(text);
  std::string device;
  std::string what;
  std::uint64_t value = 0;
  while (words >> device >> what >> value) {
    if (what == "Read") all[device].*read = value;
    if (what == "Write") all[device].*written = value;
  }
}

}  // namespace

std::uint64_t first_of(const cgroup_values& all, std::initializer_list<const char*> names) {
  for (const char* name : names)
    if (const auto at = all.find(name); at != all.end()) return at->second;
  return 0;
}

std::map<std::string, disk_use> read_disk_counters(const std::string& data_dir,
                                                   object_id instance) {
  const container_cgroups groups(data_dir, instance);
  auto disks = parse_io_stat(groups.text("io.stat"));
  add_blkio_stat(disks, groups.text("blkio.throttle.io_service_bytes"), &disk_use::read_bytes,
                 &disk_use::written_bytes);
  add_blkio_stat(disks, groups.text("blkio.throttle.io_serviced"), &disk_use::reads,
                 &disk_use::writes);
  return disks;
}

std::map<std::string, host::net_counts> read_network_counters(const state_view& s,
                                                              const instance& i, pid_t init) {
  const auto text =
      storage::read_file("/proc/" + (is_machine(i) ? "self" : std::to_string(init)) + "/net/dev");
  auto interfaces = host::parse_net_dev(text ? *text : "");
  if (!is_machine(i)) return interfaces;
  std::map<std::string, host::net_counts> nics;
  for (const auto& n : nics_of(s, expand(s, i).devices, i.uuid, i.owner, i.head.project)) {
    if (!interfaces.contains(n.host_name)) continue;
    const auto& c = interfaces.at(n.host_name);
    // The guest receives what the host sends to the tap.
    nics[n.device] = {c.bytes_sent,     c.packets_sent,     c.errors_sent,     c.dropped_sent,
                      c.bytes_received, c.packets_received, c.errors_received, c.dropped_received};
  }
  return nics;
}

counters read_counters(const state_view& s, const instance& i, const std::string& data_dir,
                       pid_t init) {
  const container_cgroups groups(data_dir, i.head.id);
  const auto text = [&](const char* file) { return groups.text(file); };
  counters now;
  now.memory = parse_cgroup_values(text("memory.stat"));
  now.cpu = parse_cgroup_values(text("cpu.stat"));
  if (!now.cpu.contains("user_usec")) now.cpu = parse_cgroup_values(text("cpuacct.stat"));
  now.oom_kills = first_of(parse_cgroup_values(text("memory.events") + text("memory.oom_control")),
                           {"oom_kill"});
  now.disks = read_disk_counters(data_dir, i.head.id);
  now.networks = read_network_counters(s, i, init);
  now.root =
      storage::space_of("/proc/" + std::to_string(init) + "/root").value_or(storage::disk_space{});
  return now;
}

std::string block_device_name(const std::string& number) {
  std::error_code unknown;
  const auto path = std::filesystem::read_symlink("/sys/dev/block/" + number, unknown);
  return unknown ? number : path.filename().string();
}

std::string read_mount_table(pid_t init) {
  const auto text = storage::read_file("/proc/" + std::to_string(init) + "/mounts");
  return text ? *text : "";
}

}  // namespace muster::instances
