#include "tools/box/devices/bpffs.hpp"

#include "actors/host/limits/user_ids.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/files/mounts.hpp"

#include <cstring>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

namespace muster::instances {

namespace {

/// The file system must belong to the container's user namespace, so a child opens the context
/// there. Returns -1 on failure.
int open_bpffs_context(pid_t init) {
  storage::descriptor slot(static_cast<int>(::syscall(SYS_pidfd_open, init, 0)));
  auto child = child_process::start_sharing_descriptors([&] {
    const bool is_open = ::setns(slot.fd, CLONE_NEWUSER | CLONE_NEWNS) == 0 &&
                         ::setresgid(0, 0, 0) == 0 && ::setresuid(0, 0, 0) == 0 &&
                         ::dup2(::fsopen("bpf", FSOPEN_CLOEXEC), slot.fd) >= 0;
    return is_open ? 0 : 1;
  });
  return child.wait() == 0 ? std::exchange(slot.fd, -1) : -1;
}

}  // namespace

string_map bpffs_keys_of(const string_map& config) {
  string_map keys;
  for (const auto& [key, value] : config)
    if (key.starts_with(bpffs_prefix) && !value.empty()) keys[key] = value;
  return keys.size() > keys.count("security.bpffs.path") ? keys : string_map{};
}

status mount_bpffs(const string_map& keys, pid_t init) {
  if (keys.empty()) return ok();
  const auto failed = [](const std::string& why) {
    return fail(errc::refused, "Failed to mount the BPF file system: " + why);
  };
  if (ids_inside(init).count == 0)
    return failed("a privileged container needs no delegation; unset security.bpffs.*");
  const storage::descriptor context(open_bpffs_context(init));
  std::string path = "/sys/fs/bpf";
  for (const auto& [key, value] : keys) {
    const auto option = key.substr(std::strlen(bpffs_prefix));
    if (option == "path") {
      path = value;
      continue;
    }
    for (const auto& item : units::words(value))  // the values of repeated options add up
      if (::fsconfig(context.fd, FSCONFIG_SET_STRING, option.c_str(), item.c_str(), 0) != 0)
        return failed("the kernel does not accept \"" + item + "\" in " + key);
  }
  if (::fsconfig(context.fd, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return failed(std::string(std::strerror(errno)) + "; security.bpffs.* needs Linux 6.9");
  const storage::descriptor tree(::fsmount(context.fd, FSMOUNT_CLOEXEC, 0));
  const auto placed = run_inside(init, false, [&] { return place_mount(tree.fd, path); });
  return placed
             ? placed
             : failed("the container needs the directory " + path + ": " + placed.error().detail);
}

}  // namespace muster::instances
