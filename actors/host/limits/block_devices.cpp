#include "actors/host/limits/block_devices.hpp"

#include "storage/disk/descriptor.hpp"

#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

namespace muster::instances {

namespace fs = std::filesystem;

namespace {

/// Returns the device number of a disk, such as "254:0"; empty if the path has no block device.
/// @param path a file on the disk, its device file, or its entry in /sys/dev/block
std::string block_device_of(const std::string& path) {
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0) return {};
  const auto number = S_ISBLK(about.st_mode) ? about.st_rdev : about.st_dev;
  const auto device = path.starts_with("/sys/dev/block/")
                          ? fs::path(path).filename().string()
                          : std::to_string(major(number)) + ":" + std::to_string(minor(number));
  if (device.starts_with("0:")) return {};
  const auto known = "/sys/dev/block/" + device;
  if (!fs::exists(known + "/partition")) return device;
  std::string whole;  // I/O limits apply to the whole disk, not to a partition
  std::ifstream(known + "/../dev") >> whole;
  return whole;
}

}  // namespace

std::vector<std::string> block_devices_of(const std::string& path) {
  if (const auto disk = block_device_of(path); !disk.empty()) return {disk};
  // Files on btrfs have a device number that belongs to no disk.
  const storage::descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct statfs about{};
  btrfs_ioctl_fs_info_args info{};
  if (::fstatfs(directory.fd, &about) != 0 || about.f_type != BTRFS_SUPER_MAGIC ||
      ::ioctl(directory.fd, BTRFS_IOC_FS_INFO, &info) != 0)
    return {};
  std::vector<std::string> all;
  for (std::uint64_t id = 1; id <= info.max_id && all.size() < info.num_devices; ++id) {
    btrfs_ioctl_dev_info_args device{};
    device.devid = id;
    if (::ioctl(directory.fd, BTRFS_IOC_DEV_INFO, &device) == 0)
      all.push_back(block_device_of(reinterpret_cast<const char*>(device.path)));
  }
  std::erase(all, "");
  return all;
}

}  // namespace muster::instances
