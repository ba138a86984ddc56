#include "actors/host/qemu/agent_messages.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/agent/services.hpp"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <map>
#include <mntent.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/mount.h>

namespace muster::agent {

namespace {

constexpr std::size_t words_per_share = 3;

/// Returns the places at which a tag is mounted, and whether each is read-only.
std::map<std::string, bool> mounts_of(const std::string& tag) {
  std::map<std::string, bool> all;
  auto* list = ::setmntent("/proc/mounts", "r");
  while (const auto* one = list ? ::getmntent(list) : nullptr)
    if (tag == one->mnt_fsname) all[one->mnt_dir] = ::hasmntopt(one, MNTOPT_RO) != nullptr;
  if (list) ::endmntent(list);
  return all;
}

bool unmount_share(const std::string& tag) {
  const auto all = mounts_of(tag);
  return std::all_of(all.rbegin(), all.rend(),
                     [](const auto& one) { return ::umount(one.first.c_str()) == 0; });
}

bool mount_share(const std::string& tag, const std::string& path, const std::string& mode,
                 bool waits) {
  const bool is_read_only = mode.starts_with("ro");
  const bool is_9p = mode.ends_with(",9p");
  constexpr int interval_ms = 200;
  std::error_code reported_by_mount;
  std::filesystem::create_directories(path, reported_by_mount);
  const auto mounts = mounts_of(tag);
  if (const auto at = mounts.find(std::filesystem::canonical(path, reported_by_mount));
      at != mounts.end() && at->second == is_read_only)
    return true;
  // After a reboot, the agent has mounted the tag as it was configured at the VM's start.
  if (!unmount_share(tag)) return false;
  for (int left_ms = waits ? 15'000 : 0;; left_ms -= interval_ms) {
    if (::mount(tag.c_str(), path.c_str(), is_9p ? "9p" : "virtiofs", is_read_only ? MS_RDONLY : 0,
                is_9p ? "trans=virtio,version=9p2000.L" : nullptr) == 0)
      return true;
    if (errno != EINVAL || left_ms <= 0) return false;
    ::poll(nullptr, 0, interval_ms);
  }
}

/// Serializes the requests, which run in separate processes. The host repeats a request for each
/// new session, and a mount that overlaps the unmount of a read-only mount could be read-only too.
struct mount_lock {
  mount_lock() { ::flock(program.fd, LOCK_EX); }
  storage::descriptor program{::open("/proc/self/exe", O_RDONLY | O_CLOEXEC)};
};

std::string share_error(const char* action, const std::string& path) {
  const std::string why =
      errno == ENODEV ? "its kernel lacks virtiofs or 9p" : std::strerror(errno);
  return std::string("the guest cannot ") + action + " " + path + ": " + why + "\n";
}

}  // namespace

std::string mount_shares(const std::string& request, bool waits) {
  const mount_lock held;
  std::string errors;
  const auto words = instances::vms::decode_strings(request);
  for (std::size_t at = 0; at + words_per_share <= words.size(); at += words_per_share)
    if (!mount_share(words[at], words[at + 1], words[at + 2], waits))
      errors += share_error("mount", words[at + 1]);
  return errors;
}

std::string unmount_shares(const std::string& request) {
  const mount_lock held;
  std::string errors;
  const auto words = instances::vms::decode_strings(request);
  for (std::size_t at = 0; at + words_per_share <= words.size(); at += words_per_share)
    if (!unmount_share(words[at])) errors += share_error("unmount", words[at + 1]);
  return errors;
}

}  // namespace muster::agent
