#include "actors/usage/kernel_counters.hpp"

#include "actors/host/hardware.hpp"
#include "actors/host/tree.hpp"
#include "actors/instances/counters.hpp"
#include "actors/pools/pool_places.hpp"
#include "schemas/shared_pools.hpp"

#include <chrono>
#include <fstream>
#include <set>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::usage {

namespace {

std::uint64_t steady_now_ms() {
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch() /
                                    std::chrono::milliseconds(1));
}

std::array<std::uint64_t, 7> leading_numbers(std::istream& text) {
  std::array<std::uint64_t, 7> numbers{};
  for (auto& number : numbers) text >> number;
  return numbers;
}

std::uint64_t busy_cpu_us(const std::string& root) {
  std::ifstream text(root + "/proc/stat");
  std::string label;
  const auto [user, niced, kernel, idle, iowait, irq, softirq] = leading_numbers(text >> label);
  return (user + niced + kernel + irq + softirq) *
         (1'000'000 / static_cast<std::uint64_t>(::sysconf(_SC_CLK_TCK)));
}

bool has_hardware(const std::string& directory) {
  return ::access((directory + "/device").c_str(), F_OK) == 0;
}

}  // namespace

counter_reading read_host_counters(const std::string& root) {
  constexpr std::uint64_t sector_bytes = 512;
  point totals{.cpu = busy_cpu_us(root), .memory = host::look_at_memory(root).used};
  const auto disks = root + "/sys/block/";
  for (const auto& name : host::names_in(disks)) {
    if (!has_hardware(disks + name) || host::number_in(disks + name + "/hidden") != 0)
      continue;  // hidden: a path of an NVMe disk
    std::ifstream text(disks + name + "/stat");
    const auto numbers = leading_numbers(text);
    totals.disk_read += numbers[2] * sector_bytes;
    totals.disk_written += numbers[6] * sector_bytes;
  }
  const auto links = root + "/sys/class/net/";
  for (const auto& name : host::names_in(links)) {
    // A member that runs in a container has no hardware behind its ethN.
    const bool is_eth =
        name.starts_with("eth") && name.find_first_not_of("0123456789", 3) == std::string::npos;
    if (!is_eth && !has_hardware(links + name)) continue;
    totals.network_received += host::number_in(links + name + "/statistics/rx_bytes");
    totals.network_sent += host::number_in(links + name + "/statistics/tx_bytes");
  }
  return {steady_now_ms(), totals};
}

counter_reading read_instance_counters(const state_view& s, const instance& i,
                                       const instances::usage& process,
                                       const std::string& data_dir) {
  point totals{.subject = instance_subject(i.uuid),
               .cpu = process.cpu_ns / 1000,
               .memory = process.memory_bytes};
  // A cgroup counts a request on each device of a stack, such as LVM on RAID, so a sum would be too
  // high.
  for (const auto& [device, use] : instances::read_disk_counters(data_dir, i.head.id)) {
    totals.disk_read = std::max(totals.disk_read, use.read_bytes);
    totals.disk_written = std::max(totals.disk_written, use.written_bytes);
  }
  for (const auto& [name, counts] : instances::read_network_counters(s, i, process.pid)) {
    if (name == "lo") continue;
    totals.network_received += counts.bytes_received;
    totals.network_sent += counts.bytes_sent;
  }
  return {steady_now_ms(), totals};
}

capacity read_local_storage(const state_view& s, const std::string& data_dir,
                            const std::set<std::string>& skipped_pools) {
  std::vector<std::string> directories{data_dir};
  for (const auto& pool : s.all<storage_pool>())
    if (!is_shared_driver(pool.driver) && !skipped_pools.contains(pool.name))
      directories.push_back(keeper::pool_place(data_dir, pool.name));
  capacity sum;
  std::set<std::pair<dev_t, std::uint64_t>> devices;
  std::set<std::pair<std::uint64_t, std::uint64_t>>
      sizes;  // subvolumes of one btrfs differ in their device numbers
  for (const auto& directory : directories) {
    struct stat facts{};
    const auto space = storage::space_of(directory);
    if (!space || ::stat(directory.c_str(), &facts) != 0 ||
        !devices.emplace(facts.st_dev, space->total).second ||
        !sizes.emplace(space->total, space->free).second)
      continue;
    sum.used += space->total - space->unused;
    sum.total += space->total - space->unused +
                 space->free;  // like df, without the blocks reserved for root
  }
  return sum;
}

std::vector<std::string> find_full_pools(const state_view& s, const std::string& data_dir,
                                         const std::set<std::string>& skipped_pools) {
  std::vector<std::string> full;
  const auto own = storage::space_of(data_dir).value_or(storage::disk_space{});
  for (const auto& pool : s.all<storage_pool>()) {
    if (is_shared_driver(pool.driver) || skipped_pools.contains(pool.name)) continue;
    const auto directory = keeper::pool_place(data_dir, pool.name);
    if (storage::check_room(directory, 0)) continue;
    // Subvolumes of one btrfs differ in their device numbers, so the sizes are compared.
    if (storage::check_room(data_dir, 0) ||
        storage::space_of(directory).value_or(own).total != own.total)
      full.push_back(pool.name);
  }
  return full;
}

}  // namespace muster::usage
