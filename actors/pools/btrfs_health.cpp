#include "actors/pools/btrfs_health.hpp"

#include "storage/disk/descriptor.hpp"

#include <array>
#include <cstring>
#include <linux/btrfs.h>
#include <sys/ioctl.h>

namespace muster::keeper {

namespace {

/// Does not read /sys/fs/btrfs: after a missing device was removed, that can cause a kernel oops.
result<std::string> find_device_damage(int pool, std::uint64_t id, const std::string& directory) {
  const auto name = "device " + std::to_string(id);
  btrfs_ioctl_dev_info_args device{};
  btrfs_ioctl_get_dev_stats counters{};
  device.devid = counters.devid = id;
  counters.nr_items = BTRFS_DEV_STAT_VALUES_MAX;
  const bool is_known = ::ioctl(pool, BTRFS_IOC_DEV_INFO, &device) == 0;
  // Depending on the kernel, the path of a missing device is empty or "<missing disk>".
  if (is_known && (device.path[0] == '\0' || device.path[0] == '<'))
    return name + " is missing: replace it with btrfs replace";
  if (!is_known || ::ioctl(pool, BTRFS_IOC_GET_DEV_STATS, &counters) != 0) {
    if (errno == ENODEV) return std::string{};  // the device was removed
    return fail(errc::unavailable,
                "Failed to query " + name + " of " + directory + ": " + std::strerror(errno));
  }
  constexpr std::array kinds{"write", "read", "flush", "checksum", "generation"};
  for (std::size_t n = 0; n < kinds.size(); ++n)
    if (counters.values[n] != 0)
      return name + " has " + kinds[n] +
             " errors: replace the faulty disk or run btrfs scrub, then run btrfs device stats "
             "--reset " +
             directory;
  return std::string{};
}

}  // namespace

result<std::string> find_btrfs_damage(const std::string& directory) {
  btrfs_ioctl_fs_info_args info{};
  const storage::descriptor pool(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (pool.fd < 0 || ::ioctl(pool.fd, BTRFS_IOC_FS_INFO, &info) != 0)
    return fail(errc::unavailable, "no btrfs file system is mounted on " + directory + " (" +
                                       std::strerror(errno) + ")");
  for (std::uint64_t id = 1; id <= info.max_id; ++id)
    if (auto damage = find_device_damage(pool.fd, id, directory); !damage || !damage->empty())
      return damage;
  return std::string{};
}

}  // namespace muster::keeper
