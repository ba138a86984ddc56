#include "http/resources/metrics/instance_metrics.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/instances/counters.hpp"
#include "actors/node/node.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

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
};

std::vector<sample> samples_of(api& a, const state_view& s, const caller& who) {
  const auto host_bytes = instances::memory_total_bytes();
  const auto host_cpus = static_cast<std::uint64_t>(::sysconf(_SC_NPROCESSORS_ONLN));
  std::vector<sample> all;
  for (const auto& i : s.referring<instance>(by_id(table::member, a.server().self()))) {
    const auto project = project_name(s, i.head.project);
    if (who.is_confined && !who.sees(project)) continue;
    const auto use = a.drivers().processes->use_of(i.head.id);
    if (!use) continue;
    sample now{instances::read_counters(s, i, a.server().data_dir(), use->pid)};
    now.use = *use;
    now.labels = {{"name", i.name}, {"project", project}, {"type", i.type}};
    const auto config = expand(s, i).config;
    const auto limit = units::bytes(value_in(config, "limits.memory"));
    now.memory_bytes_max = limit && *limit != 0 ? std::min(*limit, host_bytes) : host_bytes;
    now.cpus =
        std::min(units::cpu_count(value_in(config, "limits.cpu")).value_or(host_cpus), host_cpus);
    all.push_back(std::move(now));
  }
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
     [](const sample& i) { return std::min(free_memory(i) + cached(i), i.memory_bytes_max); }},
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
        page.line(with(i.labels, "device", device), use.*m.of);
  }
  for (const auto& m : by_network) {
    page.begin(m.what);
    for (const auto& i : all)
      for (const auto& [name, counts] : i.networks)
        page.line(with(i.labels, "device", name), counts.*m.of);
  }
  for (const auto& m : by_file_system) {
    page.begin(m.what);
    for (const auto& i : all) page.line(with(i.labels, "mountpoint", "/"), i.root.*m.of);
  }
}

}  // namespace muster::http
