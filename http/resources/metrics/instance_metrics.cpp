#include "http/resources/metrics/instance_metrics.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "actors/instances/counters.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/rpc/parallel.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <ctime>
#include <iterator>
#include <sstream>
#include <unistd.h>

namespace muster::http {

namespace {

using instances::disk_use;
using instances::first_of;

struct sample : instances::counters {
  metric_labels labels{};
  instances::usage use{};
  std::uint64_t memory_bytes_max = 0;
  std::uint64_t cpus = 0;
  struct file_system {
    std::string device;
    std::string type;
    storage::disk_space space;
  };
  std::map<std::string, file_system> file_systems{};  ///< by mount point
  std::optional<instances::container> vm{};           ///< set if its agent is to be asked
};

/// Splits text that an instance controls into lines of printable words.
std::vector<std::vector<std::string>> printable_rows(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c != '\n' && (c < ' ' || c > '~'); }, '?');
  std::vector<std::vector<std::string>> rows;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    rows.emplace_back(std::istream_iterator<std::string>(words),
                      std::istream_iterator<std::string>());
  }
  return rows;
}

/// Adds the volumes of a container, and the devices and types. A volume is measured on the host,
/// because the container could put anything at its mount point.
void add_file_systems(sample& to, const instances::container& c) {
  for (const auto& d : c.disks)
    if (const auto space = d.directory.empty() ? std::nullopt : storage::space_of(d.directory))
      to.file_systems[d.path].space = *space;
  for (const auto& row : printable_rows(instances::read_mount_table(to.use.pid)))
    if (const auto at = to.file_systems.find(row.size() < 3 ? "" : row[1]);
        at != to.file_systems.end())
      at->second = {row[0], row[2], at->second.space};
}

/// Replaces the numbers of the QEMU process with those that the guest's agent reports.
void add_guest_numbers(sample& to) {
  constexpr std::size_t file_systems_max = 64;
  static const string_map cgroup_names{{"Active(anon)", "active_anon"},
                                       {"Active(file)", "active_file"},
                                       {"Inactive(anon)", "inactive_anon"},
                                       {"Inactive(file)", "inactive_file"},
                                       {"Cached", "file"},
                                       {"Dirty", "file_dirty"},
                                       {"Mapped", "file_mapped"},
                                       {"AnonPages", "anon"},
                                       {"Shmem", "shmem"},
                                       {"Unevictable", "unevictable"},
                                       {"Writeback", "file_writeback"}};
  for (auto& row : printable_rows(
           instances::vms::query_agent(*to.vm, instances::vms::message_type::state, 1))) {
    row.resize(7);
    const auto number = [&](std::size_t at) {
      return units::number(row[at], UINT64_MAX).value_or(0);
    };
    if (row[0] == "processes") to.use.processes = number(1);
    if (row[0] == "oom_kills") to.oom_kills = number(1);
    if (row[0] == "memory") {
      to.use.memory_bytes = number(1);
      to.memory_bytes_max = number(2);
    }
    if (row[0] == "meminfo")
      to.memory[cgroup_names.contains(row[1]) ? cgroup_names.at(row[1]) : row[1]] = number(2);
    if (row[0] != "filesystem" || to.file_systems.size() >= file_systems_max) continue;
    auto& one = to.file_systems[row[3]] = {row[1], row[2], {}};
    one.space.total = number(4);
    one.space.unused = number(5);
    one.space.free = number(6);
  }
  if (to.memory.contains("SwapTotal"))
    to.memory["swap"] = to.memory["SwapTotal"] - to.memory["SwapFree"];
}

std::vector<sample> samples_of(api& a, const state_view& s, const caller& who) {
  const auto host_bytes = instances::memory_total_bytes();
  const auto host_cpus = static_cast<std::uint64_t>(::sysconf(_SC_NPROCESSORS_ONLN));
  const auto& data_dir = a.server().data_dir();
  const auto hanging = storage::hanging_pools(data_dir);
  const auto is_hanging = [&](const instances::disk& d) {
    return std::ranges::any_of(hanging, [&](const std::string& pool) {
      return d.directory.starts_with(paths::pool(data_dir, pool) + "/");
    });
  };
  std::vector<sample> all;
  for (const auto& i : s.referring<instance>(by_id(table::member, a.server().self()))) {
    const auto project = project_name(s, i.head.project);
    if (who.is_confined && !who.sees(project)) continue;
    if (hanging.contains(instances::pool_of(data_dir, i.head.id))) continue;
    const auto use = a.drivers().processes->use_of(i.head.id);
    if (!use) continue;
    sample now{instances::read_counters(s, i, a.server().data_dir(), use->pid)};
    now.use = *use;
    now.file_systems["/"].space = now.root;
    now.labels = {{"name", i.name}, {"project", project}, {"type", i.type}};
    auto c = instances::container_of(s, i, a.server().data_dir());
    const auto limit = value_in(c.config, "limits.memory");
    const auto bytes =
        limit.ends_with('%')
            ? host_bytes / 100 * units::number(limit.substr(0, limit.size() - 1)).value_or(0)
            : units::bytes(limit).value_or(0);
    now.memory_bytes_max = bytes != 0 ? std::min(bytes, host_bytes) : host_bytes;
    now.cpus =
        std::min(units::cpu_count(value_in(c.config, "limits.cpu")).value_or(host_cpus), host_cpus);
    const auto swap = instances::container_cgroups(c.data_dir, c.id).text("memory.swap.current");
    now.memory.try_emplace("swap",
                           units::number(swap.substr(0, swap.find('\n')), UINT64_MAX).value_or(0));
    if (is_machine(i)) {
      now.cpus = instances::virtual_machine(c).vm().limits.cpus;
      now.memory_bytes_max =
          instances::vms::mib_of(instances::virtual_machine(c).vm().limits, host_bytes) << 20;
      if (i.status != instance_status::frozen &&
          units::flag(value_in(c.config, "security.agent.metrics")) != false)
        now.vm = std::move(c);
    } else {
      std::erase_if(c.disks, is_hanging);
      add_file_systems(now, c);
    }
    all.push_back(std::move(now));
  }
  // Guests that do not answer must not delay the metrics of the others for long.
  constexpr std::size_t queries_at_once = 16;
  const auto deadline = clock::now() + std::chrono::seconds(3);
  std::vector<sample*> guests;
  for (auto& one : all)
    if (one.vm) guests.push_back(&one);
  const auto ask = [&](std::size_t at) {
    if (clock::now() < deadline) add_guest_numbers(*guests[at]);
  };
  rpc::run_in_parallel("metrics of VMs", guests.size(), queries_at_once, [&] { return ask; });
  return all;
}

metric_labels with(metric_labels labels, std::string_view name, const std::string& value) {
  labels.insert(labels.begin(), {name, value});
  return labels;
}

struct one_number {
  metric_family what;
  std::uint64_t (*of)(const sample&);
};

std::uint64_t free_memory(const sample& i) {
  if (i.memory.contains("MemFree")) return i.memory.at("MemFree");
  return i.memory_bytes_max - std::min(i.use.memory_bytes, i.memory_bytes_max);
}
std::uint64_t cached(const sample& i) { return first_of(i.memory, {"file", "total_cache"}); }

/// One line an instance.
constexpr one_number by_instance[]{
    {{"incus_cpu_effective_total", metric_kind::untyped, "The total number of effective CPUs."},
     [](const sample& i) { return i.cpus; }},
    {{"incus_memory_Active_anon_bytes", gauge,
      "The amount of anonymous memory on active LRU list."},
     [](const sample& i) { return first_of(i.memory, {"active_anon"}); }},
    {{"incus_memory_Active_file_bytes", gauge,
      "The amount of file-backed memory on active LRU list."},
     [](const sample& i) { return first_of(i.memory, {"active_file"}); }},
    {{"incus_memory_Cached_bytes", gauge, "The amount of cached memory."}, cached},
    {{"incus_memory_Dirty_bytes", gauge,
      "The amount of memory waiting to get written back to the disk."},
     [](const sample& i) { return first_of(i.memory, {"file_dirty", "total_dirty"}); }},
    {{"incus_memory_Inactive_anon_bytes", gauge,
      "The amount of anonymous memory on inactive LRU list."},
     [](const sample& i) { return first_of(i.memory, {"inactive_anon"}); }},
    {{"incus_memory_Inactive_file_bytes", gauge,
      "The amount of file-backed memory on inactive LRU list."},
     [](const sample& i) { return first_of(i.memory, {"inactive_file"}); }},
    {{"incus_memory_Mapped_bytes", gauge, "The amount of mapped memory."},
     [](const sample& i) { return first_of(i.memory, {"file_mapped", "total_mapped_file"}); }},
    {{"incus_memory_MemAvailable_bytes", gauge, "The amount of available memory."},
     [](const sample& i) {
       return i.memory.contains("MemAvailable")
                  ? i.memory.at("MemAvailable")
                  : std::min(free_memory(i) + cached(i), i.memory_bytes_max);
     }},
    {{"incus_memory_MemFree_bytes", gauge, "The amount of free memory."}, free_memory},
    {{"incus_memory_MemTotal_bytes", gauge, "The amount of memory that the instance may use."},
     [](const sample& i) { return i.memory_bytes_max; }},
    {{"incus_memory_RSS_bytes", gauge, "The amount of anonymous and swap cache memory."},
     [](const sample& i) { return first_of(i.memory, {"anon", "total_rss"}); }},
    {{"incus_memory_Shmem_bytes", gauge,
      "The amount of cached filesystem data that is swap-backed."},
     [](const sample& i) { return first_of(i.memory, {"shmem", "total_shmem"}); }},
    {{"incus_memory_Unevictable_bytes", gauge, "The amount of unevictable memory."},
     [](const sample& i) { return first_of(i.memory, {"unevictable"}); }},
    {{"incus_memory_Writeback_bytes", gauge, "The amount of memory queued for syncing to disk."},
     [](const sample& i) { return first_of(i.memory, {"file_writeback", "total_writeback"}); }},
    {{"incus_boot_time_seconds", gauge, "The Unix time at which the instance started."},
     [](const sample& i) -> std::uint64_t { return i.use.started_ms / 1000; }},
    {{"incus_memory_Active_bytes", gauge, "The amount of memory on active LRU list."},
     [](const sample& i) -> std::uint64_t {
       return first_of(i.memory, {"active_anon"}) + first_of(i.memory, {"active_file"});
     }},
    {{"incus_memory_Inactive_bytes", gauge, "The amount of memory on inactive LRU list."},
     [](const sample& i) -> std::uint64_t {
       return first_of(i.memory, {"inactive_anon"}) + first_of(i.memory, {"inactive_file"});
     }},
    {{"incus_memory_Swap_bytes", gauge, "The amount of used swap memory."},
     [](const sample& i) -> std::uint64_t { return first_of(i.memory, {"swap"}); }},
    {{"incus_memory_HugepagesTotal_bytes", gauge, "The amount of memory in a guest's huge pages."},
     [](const sample& i) -> std::uint64_t { return first_of(i.memory, {"Hugetlb"}); }},
    {{"incus_memory_HugepagesFree_bytes", gauge,
      "The amount of free memory in a guest's huge pages."},
     [](const sample& i) -> std::uint64_t {
       return first_of(i.memory, {"HugePages_Free"}) * first_of(i.memory, {"Hugepagesize"});
     }},
    {{"incus_memory_OOM_kills_total", counter, "The number of out of memory kills."},
     [](const sample& i) { return i.oom_kills; }},
    {{"incus_procs_total", metric_kind::untyped, "The number of running processes."},
     [](const sample& i) { return i.use.processes; }}};

struct disk_number {
  metric_family what;
  std::uint64_t disk_use::* of;
};
constexpr disk_number by_disk[]{
    {{"incus_disk_read_bytes_total", counter, "The total number of bytes read."},
     &disk_use::read_bytes},
    {{"incus_disk_reads_completed_total", counter, "The total number of completed reads."},
     &disk_use::reads},
    {{"incus_disk_written_bytes_total", counter, "The total number of bytes written."},
     &disk_use::written_bytes},
    {{"incus_disk_writes_completed_total", counter, "The total number of completed writes."},
     &disk_use::writes}};

struct network_number {
  metric_family what;
  std::uint64_t host::net_counts::* of;
};
constexpr network_number by_network[]{
    {{"incus_network_receive_bytes_total", counter,
      "The amount of received bytes on a given interface."},
     &host::net_counts::bytes_received},
    {{"incus_network_receive_drop_total", counter,
      "The amount of received dropped bytes on a given interface."},
     &host::net_counts::dropped_received},
    {{"incus_network_receive_errs_total", counter,
      "The amount of received errors on a given interface."},
     &host::net_counts::errors_received},
    {{"incus_network_receive_packets_total", counter,
      "The amount of received packets on a given interface."},
     &host::net_counts::packets_received},
    {{"incus_network_transmit_bytes_total", counter,
      "The amount of transmitted bytes on a given interface."},
     &host::net_counts::bytes_sent},
    {{"incus_network_transmit_drop_total", counter,
      "The amount of transmitted dropped bytes on a given interface."},
     &host::net_counts::dropped_sent},
    {{"incus_network_transmit_errs_total", counter,
      "The amount of transmitted errors on a given interface."},
     &host::net_counts::errors_sent},
    {{"incus_network_transmit_packets_total", counter,
      "The amount of transmitted packets on a given interface."},
     &host::net_counts::packets_sent}};

struct space_number {
  metric_family what;
  std::uint64_t storage::disk_space::* of;
};
constexpr space_number by_file_system[]{
    {{"incus_filesystem_avail_bytes", gauge, "The available space in bytes."},
     &storage::disk_space::free},
    {{"incus_filesystem_free_bytes", gauge, "The free space in bytes."},
     &storage::disk_space::unused},
    {{"incus_filesystem_size_bytes", gauge, "The size of the filesystem in bytes."},
     &storage::disk_space::total}};

/// Ticks or microseconds of the two cgroup versions.
double cpu_seconds(const sample& i, const char* mode) {
  if (const auto at = i.cpu.find(std::string(mode) + "_usec"); at != i.cpu.end())
    return static_cast<double>(at->second) / 1e6;
  return static_cast<double>(first_of(i.cpu, {mode})) / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

}  // namespace

void write_instance_metrics(metric_page& page, api& a, const state_view& s, const caller& who) {
  const auto all = samples_of(a, s, who);
  page.begin({"incus_cpu_seconds_total", counter, "The total number of CPU time used in seconds."});
  for (const auto& i : all)
    for (const char* mode : {"system", "user"})
      page.line(with(with(i.labels, "mode", mode), "cpu", "0"), cpu_seconds(i, mode));
  for (const auto& m : by_instance) {
    page.begin(m.what);
    for (const auto& i : all) page.line(i.labels, m.of(i));
  }
  for (const auto& m : by_disk) {
    page.begin(m.what);
    for (const auto& i : all)
      for (const auto& [device, use] : i.disks)
        page.line(with(i.labels, "device", instances::block_device_name(device)), use.*m.of);
  }
  for (const auto& m : by_network) {
    page.begin(m.what);
    for (const auto& i : all)
      for (const auto& [name, counts] : i.networks)
        page.line(with(i.labels, "device", name), counts.*m.of);
  }
  for (const auto& m : by_file_system) {
    page.begin(m.what);
    for (const auto& i : all)
      for (const auto& [path, one] : i.file_systems)
        page.line(with(with(with(i.labels, "mountpoint", path), "fstype", one.type), "device",
                       one.device),
                  one.space.*m.of);
  }
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  page.begin({"incus_time_seconds", gauge, "The current unix time in seconds."}).line({}, now);
  for (const auto& i : all) page.line(i.labels, now);
}

}  // namespace muster::http
