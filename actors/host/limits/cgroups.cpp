#include "actors/host/limits/cgroups.hpp"

#include "actors/host/limits/block_devices.hpp"
#include "actors/host/limits/cpu_assignment.hpp"
#include "actors/host/limits/limit_text.hpp"
#include "actors/host/limits/rates.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <functional>
#include <optional>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace muster::instances {

namespace fs = std::filesystem;

namespace {

using namespace std::chrono_literals;
constexpr const char* root = "/sys/fs/cgroup";
/// How long the removal of a cgroup is retried. A cgroup is busy for a moment after its last
/// process has exited.
constexpr auto removed_within = 2s;
constexpr auto poll_interval = 10ms;

/// Returns the path of the cgroup `tree` in each hierarchy that has it. liblxc creates cgroups
/// below those of PID 1, which are not the root cgroups if the host is itself a container, as in
/// Docker.
std::vector<fs::path> cgroup_paths_of(const std::string& tree) {
  static const auto bases = [] {
    const auto groups_of_init = storage::read_file("/proc/1/cgroup");
    return cgroup_bases(groups_of_init ? *groups_of_init : std::string{});
  }();
  static const auto hierarchies = [] {
    std::error_code ignored;
    std::vector<fs::path> found{root};
    for (const auto& entry : fs::directory_iterator(root, ignored))
      if (!entry.is_symlink(ignored) && entry.is_directory(ignored)) found.push_back(entry.path());
    return found;
  }();
  std::error_code ignored;
  std::vector<fs::path> all;
  for (const auto& hierarchy : hierarchies)
    for (const auto& base : bases)
      if (const auto place = hierarchy / base / tree; fs::is_directory(place, ignored))
        all.push_back(place);
  return all;
}

/// Moves this process out of the monitor's cgroup, where a failed start leaves it.
void leave_monitor_cgroup(const fs::path& place, const std::string& tree) {
  std::ifstream in(place / "monitor/cgroup.procs");
  for (pid_t pid = 0; in >> pid;)
    if (pid == ::getpid()) {
      const auto whole = place.string();
      std::ofstream(whole.substr(0, whole.size() - tree.size()) + "cgroup.procs")
          << pid << std::flush;
      return;
    }
}

/// Removes a cgroup and its descendants, children first. Returns whether the cgroup is gone.
bool remove_tree(const fs::path& place) {
  std::error_code failed;
  std::vector<fs::path> inside;
  for (const auto& entry : fs::directory_iterator(place, failed))
    if (entry.is_directory(failed) && !entry.is_symlink(failed)) inside.push_back(entry.path());
  bool is_empty = true;
  for (const auto& child : inside) is_empty = remove_tree(child) && is_empty;
  return is_empty && (::rmdir(place.c_str()) == 0 || !fs::exists(place, failed));
}

/// Adds the processes of a cgroup and of its descendants, which may vanish meanwhile.
void add_processes(std::set<pid_t>& all, const fs::path& top) {
  // A container can nest cgroups to any depth, so there is no recursion.
  for (std::vector<fs::path> groups{top}; !groups.empty();) {
    const auto group = std::move(groups.back());
    groups.pop_back();
    std::ifstream listed(group / "cgroup.procs");
    for (pid_t pid = 0; listed >> pid;)
      if (pid > 0) all.insert(pid);
    std::error_code failed;
    for (fs::directory_iterator at(group, failed), end; !failed && at != end; at.increment(failed))
      if (std::error_code vanished; at->is_directory(vanished)) groups.push_back(at->path());
  }
}

std::string first_word_in(const fs::path& file) {
  std::string word;
  std::ifstream(file) >> word;
  return word;
}

/// Returns the cpusets of this member's running containers.
std::map<object_id, cpu_list> current_cpusets(const std::string& data_dir) {
  constexpr const char* file = "cpuset.cpus";
  std::map<object_id, cpu_list> all;
  std::error_code ignored;
  for (const auto& place : cgroup_paths_of(fs::path(cgroup_tree(data_dir, {})).parent_path()))
    if (fs::exists(place / file, ignored))
      for (const auto& entry : fs::directory_iterator(place, ignored))
        if (const auto id = container_of_name(entry.path().filename()))
          all[id] = parse_cpu_list(first_word_in(entry.path() / "container" / file));
  return all;
}

processors host_processors() {
  processors here;
  here.online = parse_cpu_list(first_word_in("/sys/devices/system/cpu/online"));
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator("/sys/devices/system/node", ignored)) {
    const auto name = entry.path().filename().string();
    const auto number = name.starts_with("node") ? units::number(name.substr(4)) : std::nullopt;
    if (number) here.nodes[*number] = parse_cpu_list(first_word_in(entry.path() / "cpulist"));
  }
  return here;
}

/// Adds `one`, which is 1 or -1, to the usage count of each CPU in the container's cpuset `its`.
/// Does nothing if the cpuset has all online CPUs.
void count(processors& server, const cpu_list& its, int one) {
  if (its != server.online)
    for (const auto cpu : its) server.taken[cpu] += one;
}

/// Returns whether the cpuset controller is available. Some container engines do not provide it.
bool has_cpusets() {
  const auto controllers = storage::read_file(std::string(root) + "/cgroup.controllers");
  return fs::exists(std::string(root) + "/cpuset") ||
         (controllers && controllers->find("cpuset") != std::string::npos);
}

group_limit cpuset_limit(const cpu_list& cpus, const processors& server) {
  const auto text = cpu_text(cpus);
  return {{"cpuset.cpus", text}, {"cpuset.cpus", text}, cpus != server.online, has_cpusets()};
}

group_limit cpu_limit(const container& c) {
  auto server = host_processors();
  auto held = has_automatic_cpus(c.limits.cpu) ? current_cpusets(c.data_dir)
                                               : std::map<object_id, cpu_list>{};
  const auto now = std::exchange(held[c.id], {});
  for (const auto& [id, cpus] : held) count(server, cpus, 1);
  return cpuset_limit(choose_cpus(c.limits.cpu, server, now), server);
}

/// Returns the disks for which the container's cgroup has a rate limit.
std::set<std::string> throttled_disks(const container& c) {
  const container_cgroups groups(c.data_dir, c.id);
  std::set<std::string> all;
  for (const char* file :
       {"io.max", "blkio.throttle.read_bps_device", "blkio.throttle.read_iops_device",
        "blkio.throttle.write_bps_device", "blkio.throttle.write_iops_device"}) {
    std::istringstream lines(groups.text(file));
    for (std::string line; std::getline(lines, line);) all.insert(line.substr(0, line.find(' ')));
  }
  return all;
}

}  // namespace

std::vector<group_limit> all_limits(const container& c) {
  // The memory, processes and disks of a VM are virtual hardware, which no cgroup limits.
  const container_part unlimited;
  const auto& own = c.is_machine() ? unlimited : *c.if_container();
  auto all = limits_of(c.limits, own.limits, memory_total_bytes(),
                       first_word_in("/proc/sys/vm/swappiness"));
  if (const auto cpus = cpu_limit(c); !cpus.v1.value.empty()) all.push_back(cpus);
  // Disks that already have a limit; only the first limit for a disk is used.
  std::set<std::string> bound;
  const auto add = [&](const std::string& disk, const disk_bound& b) {
    if (!bound.insert(disk).second) return;
    for (auto& limit : disk_limits(disk, b.read, b.write)) all.push_back(std::move(limit));
  };
  for (const auto& b : own.bounds)
    if (b.read != disk_rate{} || b.write != disk_rate{})
      for (const auto& disk : block_devices_of(b.path)) add(disk, b);
  // Reset the limits that the configuration no longer has.
  for (const auto& disk : throttled_disks(c))
    if (c.is_machine() || value_in(c.config, "raw.lxc").find(disk + " ") == std::string::npos)
      add(disk, {});
  return all;
}

void spread_over_cpus(const std::string& data_dir, const std::map<object_id, string_map>& all) {
  std::map<object_id, cpu_limits> automatic;
  for (const auto& [id, config] : all)
    if (auto limits = limit_text::parse_cpu_limits(config); has_automatic_cpus(limits))
      automatic[id] = std::move(limits);
  if (automatic.empty()) return;
  auto server = host_processors();
  auto held = current_cpusets(data_dir);
  for (const auto& [id, cpus] : held) count(server, cpus, 1);
  for (const auto& [id, limits] : automatic) {
    const auto at = held.find(id);
    if (at == held.end()) continue;
    auto& now = at->second;
    count(server, now, -1);
    const auto next = choose_cpus(limits, server, now);
    if (next != now && apply_cgroup_limits(data_dir, id, {cpuset_limit(next, server)})) now = next;
    count(server, now, 1);
  }
}

std::set<std::string> cgroup_bases(const std::string& groups_of_init) {
  constexpr std::string_view own_of_init = "/init.scope";
  std::set<std::string> all{""};
  std::istringstream lines(groups_of_init);
  for (std::string line; std::getline(lines, line);) {
    auto path = line.substr(std::min(line.find(":/"), line.size()));
    if (path.ends_with(own_of_init)) path.resize(path.size() - own_of_init.size());
    if (path.size() > 2) all.insert(path.substr(2));
  }
  return all;
}

std::string cgroup_tree(const std::string& data_dir, object_id id) {
  constexpr std::size_t name_bytes_max = 200;
  std::string name = data_dir;
  std::replace(name.begin(), name.end(), '/', '-');
  if (name.size() > name_bytes_max)
    name = name.substr(name.size() - name_bytes_max) +
           std::to_string(std::hash<std::string>{}(data_dir));
  return "muster/" + name + "/" + container_name(id);
}

container_cgroups::container_cgroups(const std::string& data_dir, object_id id)
    : places_(cgroup_paths_of(cgroup_tree(data_dir, id))) {}

std::string container_cgroups::text(const std::string& file) const {
  for (const auto& place : places_)
    if (auto text = storage::read_file((place / "container" / file).string())) return *text;
  return {};
}

std::uint64_t container_cgroups::number(std::initializer_list<const char*> files) const {
  for (const char* file : files)
    if (const auto all = text(file); !all.empty()) {
      std::uint64_t value = 0;
      std::from_chars(all.data(), all.data() + all.size(), value);
      return value;
    }
  return 0;
}

std::set<pid_t> container_cgroups::processes() const {
  std::set<pid_t> all;
  for (const auto& place : places_) add_processes(all, place / "container");
  return all;
}

bool container_cgroups::is_frozen() const {
  // The state may be FREEZING if the process that was freezing the container was killed.
  const auto state = text("freezer.state");
  return state.starts_with("FR") || text("cgroup.freeze").starts_with("1");
}

status apply_cgroup_limits(const std::string& data_dir, object_id id,
                           const std::vector<group_limit>& limits) {
  std::string refused;
  for (const auto& place : cgroup_paths_of(cgroup_tree(data_dir, id)))
    for (const auto& limit : limits)
      for (const auto& [name, value] : {limit.v1, limit.v2}) {
        if (name.empty()) continue;
        const storage::descriptor file(
            ::open((place / "container" / name).c_str(), O_WRONLY | O_CLOEXEC));
        if (file.fd < 0) continue;
        if (::write(file.fd, value.data(), value.size()) < 0 && limit.is_set)
          refused += (refused.empty() ? "" : ", ") + name + " = " + value + " (" +
                     std::strerror(errno) + ")";
      }
  if (!refused.empty())
    return fail(errc::refused, "the kernel rejected the cgroup settings " + refused);
  return ok();
}

void remove_cgroups(const std::string& data_dir, object_id id) {
  const auto end = std::chrono::steady_clock::now() + removed_within;
  const auto tree = cgroup_tree(data_dir, id);
  for (const auto& place : cgroup_paths_of(tree)) {
    leave_monitor_cgroup(place, tree);
    ignore_error(
        storage::wait_until(end, "the cgroups to become empty", storage::every(poll_interval),
                            [&] { return remove_tree(place); }),
        "the next start reuses the cgroups");
  }
}

void remove_parent_cgroup(const std::string& data_dir) {
  for (const auto& place : cgroup_paths_of(fs::path(cgroup_tree(data_dir, {})).parent_path()))
    ::rmdir(place.c_str());
}

void thaw(const std::string& data_dir, object_id id) {
  for (const auto& place : cgroup_paths_of(cgroup_tree(data_dir, id))) {
    std::ofstream(place / "container/freezer.state") << "THAWED" << std::flush;
    std::ofstream(place / "container/cgroup.freeze") << "0" << std::flush;
  }
}

namespace {

/// The files and values with which a cgroup version freezes a group and reports completion.
struct freezer {
  const char* order_file;
  const char* order;
  const char* answer_file;
  const char* answer;
};
constexpr freezer freezers[]{{"freezer.state", "FROZEN", "freezer.state", "FROZEN"},
                             {"cgroup.freeze", "1", "cgroup.events", "frozen 1"}};

/// Returns the container's first cgroup that has a freezer, and the freezer's type.
std::optional<std::pair<fs::path, freezer>> find_freezer(const std::string& tree) {
  std::error_code ignored;
  for (const auto& way : freezers)
    for (const auto& place : cgroup_paths_of(tree))
      if (fs::exists(place / "container" / way.order_file, ignored))
        return std::pair(place / "container", way);
  return std::nullopt;
}

}  // namespace

result<freeze_guard> freeze_guard::begin(const std::string& data_dir, object_id id) {
  constexpr auto frozen_within = 2s;
  constexpr auto ask_every = 1ms;
  const auto found = find_freezer(cgroup_tree(data_dir, id));
  if (!found)
    return fail(errc::refused, "the container cannot be paused: it has no freezer cgroup");
  const auto& [group, way] = *found;
  freeze_guard still(data_dir, id);
  std::ofstream(group / way.order_file) << way.order << std::flush;
  const auto end = std::chrono::steady_clock::now() + frozen_within;
  while (std::chrono::steady_clock::now() < end) {
    const auto now = storage::read_file((group / way.answer_file).string());
    if (now && now->find(way.answer) != std::string::npos) return still;
    storage::pause(ask_every, "the container to freeze");
  }
  return fail(errc::timed_out, "timed out freezing the container in order to copy it");
}

std::uint64_t cpu_ns_in(const std::string& cpu_stat) {
  std::istringstream words(cpu_stat);
  std::string name;
  std::uint64_t value = 0;
  while (words >> name >> value)
    if (name == "usage_usec") return value * 1000;
  return 0;
}

std::uint64_t memory_total_bytes() {
  return static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
         static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace muster::instances
