#include "actors/host/limits/lxcfs.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <list>
#include <optional>
#include <sstream>
#include <sys/mount.h>
#include <sys/stat.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

/// As in mountinfo; empty: it is not there.
std::string device_of(const fs::path& path) {
  struct statx about{};
  if (::statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, 0, &about) != 0)
    return {};
  return std::to_string(about.stx_dev_major) + ":" + std::to_string(about.stx_dev_minor);
}

}  // namespace

std::string lxcfs_run() {
  auto device = device_of(lxcfs_directory);
  return device == device_of(lxcfs_directory.parent_path()) ? std::string{} : device;
}

fs::path own_lxcfs_directory(const container& c) {
  return container_directory(c.data_dir, c.id) + "/disks/.own lxcfs";
}

bool has_lxcfs(const container& c, pid_t init) {
  if (!device_of(own_lxcfs_directory(c)).empty()) return true;
  const auto run = lxcfs_run();
  const auto all = lxcfs_mounts_in(init);
  return !all || (all->empty() == run.empty() &&
                  std::all_of(all->begin(), all->end(),
                              [&](const lxcfs_mount& one) { return one.device == run; }));
}

std::vector<std::string> lxcfs_files(const fs::path& served) {
  std::vector<std::string> all;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(served / "proc", failed))
    all.push_back("proc/" + entry.path().filename().string());
  const std::string cpus = "sys/devices/system/cpu";
  if (fs::exists(served / cpus / "uevent", failed))
    all.push_back(cpus);  // it has all that the kernel shows there
  else if (fs::exists(served / cpus / "online", failed))
    all.push_back(cpus + "/online");
  return all;
}

std::optional<std::vector<lxcfs_mount>> lxcfs_mounts_in(pid_t init) {
  const auto text = storage::read_file("/proc/" + std::to_string(init) + "/mountinfo");
  if (!text) return std::nullopt;
  std::vector<lxcfs_mount> all;
  std::istringstream mounts(*text);
  for (std::string line; std::getline(mounts, line);) {
    if (line.find(" - fuse.lxcfs ") == std::string::npos) continue;
    std::string ignored;
    lxcfs_mount one;
    std::istringstream(line) >> ignored >> ignored >> one.device >> ignored >> one.at;
    if (one.at.starts_with("/proc/") || one.at.starts_with("/sys/")) all.push_back(one);
  }
  return all;
}

}  // namespace muster::instances
