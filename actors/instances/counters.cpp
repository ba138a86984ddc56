#include "actors/instances/counters.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "schemas/basic/units.hpp"
#include "storage/identity.hpp"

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

counters read_counters(const std::string& data_dir, object_id instance, pid_t init) {
  const container_cgroups groups(data_dir, instance);
  const auto text = [&](const char* file) { return groups.text(file); };
  counters now;
  now.memory = parse_cgroup_values(text("memory.stat"));
  now.cpu = parse_cgroup_values(text("cpu.stat"));
  if (!now.cpu.contains("user_usec")) now.cpu = parse_cgroup_values(text("cpuacct.stat"));
  now.oom_kills = first_of(parse_cgroup_values(text("memory.events") + text("memory.oom_control")),
                           {"oom_kill"});
  now.disks = parse_io_stat(text("io.stat"));
  add_blkio_stat(now.disks, text("blkio.throttle.io_service_bytes"), &disk_use::read_bytes,
                 &disk_use::written_bytes);
  add_blkio_stat(now.disks, text("blkio.throttle.io_serviced"), &disk_use::reads,
                 &disk_use::writes);
  const auto process = "/proc/" + std::to_string(init);
  if (const auto net = storage::read_file(process + "/net/dev"))
    now.networks = host::parse_net_dev(*net);
  now.root = storage::space_of(process + "/root").value_or(storage::disk_space{});
  return now;
}

}  // namespace muster::instances
