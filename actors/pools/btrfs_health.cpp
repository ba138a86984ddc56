#include "actors/pools/btrfs_health.hpp"

#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <linux/btrfs.h>
#include <sys/ioctl.h>

namespace muster::keeper {

result<std::string> find_btrfs_damage(const std::string& directory) {
  btrfs_ioctl_fs_info_args info{};
  if (const storage::descriptor pool(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
      pool.fd < 0 || ::ioctl(pool.fd, BTRFS_IOC_FS_INFO, &info) != 0)
    return fail(errc::unavailable, "no btrfs file system is mounted on " + directory + " (" +
                                       std::strerror(errno) + ")");
  std::string uuid;
  for (const unsigned byte : info.fsid)
    uuid += {"0123456789abcdef"[byte >> 4], "0123456789abcdef"[byte & 15]};
  for (const std::size_t dash : {8U, 13U, 18U, 23U}) uuid.insert(dash, "-");
  std::error_code failed;
  for (const auto& device :
       std::filesystem::directory_iterator("/sys/fs/btrfs/" + uuid + "/devinfo", failed)) {
    const auto name = "device " + device.path().filename().string();
    if (bool is_missing = false;
        std::ifstream(device.path() / "missing") >> is_missing && is_missing)
      return name + " is missing: replace it with btrfs replace";
    std::ifstream counters(device.path() / "error_stats");
    std::string kind;
    for (std::uint64_t count = 0; counters >> kind >> count;)
      if (count != 0)
        return name + " has " +
               (kind == "corruption_errs" ? "checksum" : kind.substr(0, kind.find('_'))) +
               " errors: replace the faulty disk or run btrfs scrub, then run btrfs device stats "
               "--reset " +
               directory;
  }
  if (failed)
    return fail(errc::unavailable,
                "Failed to read /sys/fs/btrfs/" + uuid + ": " + failed.message());
  return std::string{};
}

}  // namespace muster::keeper
