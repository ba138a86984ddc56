#include "actors/host/net/netns.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <cstring>
#include <filesystem>
#include <linux/magic.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>

namespace muster::host_net {

namespace {

constexpr const char* thread_namespace = "/proc/thread-self/ns/net";

failure system_failure(const std::string& action) {
  return fail(errc::refused, "Failed to " + action + ": " + std::strerror(errno));
}

/// Runs `work`, which may change the thread's namespace, and returns to the current namespace.
status run_and_restore_namespace(const std::function<status()>& work) {
  const storage::descriptor current(::open(thread_namespace, O_RDONLY | O_CLOEXEC));
  if (current.fd < 0) return system_failure("open the current network namespace");
  struct stat before{};
  struct stat after{};
  ::fstat(current.fd, &before);
  auto done = work();
  if (::stat(thread_namespace, &after) != 0 || after.st_ino != before.st_ino)
    MUSTER_ENSURE(::setns(current.fd, CLONE_NEWNET) == 0,
                  "a thread cannot return to its network namespace");
  return done;
}

}  // namespace

netns netns::of_process(pid_t process) {
  return netns("/proc/" + std::to_string(process) + "/ns/net");
}

std::uint64_t netns::inode() const {
  const char* path = file_.empty() ? thread_namespace : file_.c_str();
  struct statfs file_system{};
  struct stat about{};
  const bool is_namespace = ::statfs(path, &file_system) == 0 && file_system.f_type == NSFS_MAGIC;
  return is_namespace && ::stat(path, &about) == 0 ? about.st_ino : 0;
}

status netns::create() const {
  if (exists()) return ok();
  std::error_code failed;
  std::filesystem::create_directories(std::filesystem::path(file_).parent_path(), failed);
  if (failed) return fail(errc::refused, "Failed to create " + file_ + ": " + failed.message());
  if (const storage::descriptor made(::open(file_.c_str(), O_CREAT | O_RDONLY | O_CLOEXEC, 0600));
      made.fd < 0)
    return system_failure("create " + file_);
  return run_and_restore_namespace([&]() -> status {
    if (::unshare(CLONE_NEWNET) != 0) return system_failure("create a network namespace");
    if (::mount(thread_namespace, file_.c_str(), nullptr, MS_BIND, nullptr) != 0)
      return system_failure("mount a network namespace at " + file_);
    return ok();
  });
}

void netns::remove() const {
  if (!file_.empty()) ::umount2(file_.c_str(), MNT_DETACH);
}

status netns::enter(const std::function<status()>& work) const {
  if (file_.empty()) return work();
  return run_and_restore_namespace([&]() -> status {
    if (const storage::descriptor target(::open(file_.c_str(), O_RDONLY | O_CLOEXEC));
        target.fd < 0 || ::setns(target.fd, CLONE_NEWNET) != 0)
      return system_failure("enter the network namespace " + file_);
    return work();
  });
}

result<std::string> sysctl(const netns& where, const std::string& name) {
  std::string value;
  const auto read = where.enter([&]() -> status {
    const auto text = storage::read_file("/proc/sys/net/" + name);
    MUSTER_TRY(text);
    value = text->substr(0, text->find('\n'));
    return ok();
  });
  return read ? result<std::string>(value) : read.error();
}

status set_sysctl(const netns& where, const std::string& name, const std::string& value) {
  return where.enter([&]() -> status {
    if (const auto current = sysctl({}, name); current && *current == value) return ok();
    const auto path = "/proc/sys/net/" + name;
    const storage::descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
    if (file.fd < 0 || ::write(file.fd, value.data(), value.size()) < 0)
      return system_failure("set " + path + " to " + value);
    return ok();
  });
}

bool has_ipv6() { return ::access("/proc/sys/net/ipv6", F_OK) == 0; }

}  // namespace muster::host_net
