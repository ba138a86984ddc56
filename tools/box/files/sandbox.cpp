#include "tools/box/files/sandbox.hpp"

#include "storage/disk/descriptor.hpp"
#include "tools/box/files/mounts.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <linux/mount.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

status sandbox_failure(const std::string& what) {
  return fail(errc::refused, what + ": " + std::strerror(errno));
}

status mount_host_programs(const std::string& root) {
  std::error_code failed;
  for (const std::string name : {"/usr", "/bin", "/lib", "/lib64"}) {
    if (fs::is_symlink(name, failed)) {
      fs::copy_symlink(name, root + name, failed);
    } else if (fs::exists(name, failed)) {
      const auto tree = copy_mount(name, {true, true});
      MUSTER_TRY(tree);
      const storage::descriptor held(*tree);
      fs::create_directory(root + name, failed);
      MUSTER_TRY(place_mount(held.fd, root + name));
    }
    if (failed) return fail(errc::refused, root + name + ": " + failed.message());
  }
  fs::create_directory(root + "/dev", failed);
  // An empty regular file is enough for a shell's redirections.
  std::ofstream(root + "/dev/null").flush();
  return ok();
}

}  // namespace

status remount_noexec_nodev(const char* place, bool is_read_only) {
  mount_attr attributes{};
  attributes.attr_set = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC;
  if (is_read_only) attributes.attr_set |= MOUNT_ATTR_RDONLY;
  if (::syscall(SYS_mount_setattr, AT_FDCWD, place, AT_RECURSIVE, &attributes, sizeof attributes) !=
      0)
    return sandbox_failure("mount_setattr");
  return ok();
}

status enter_sandbox(const std::string& stage, int files, const std::string& place) {
  MUSTER_TRY(mount_host_programs(stage));
  std::error_code failed;
  fs::create_directories(stage + place, failed);
  MUSTER_TRY(place_mount(files, stage + place));
  if (::chdir(stage.c_str()) != 0 || ::syscall(SYS_pivot_root, ".", ".") != 0 ||
      ::umount2(".", MNT_DETACH) != 0 || ::chdir("/") != 0)
    return sandbox_failure("cannot enter " + stage);
  mount_attr attributes{};
  attributes.attr_set = MOUNT_ATTR_RDONLY;
  if (::syscall(SYS_mount_setattr, AT_FDCWD, "/", 0, &attributes, sizeof attributes) != 0)
    return sandbox_failure("mount_setattr");
  if (::unshare(CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWPID) != 0) return sandbox_failure("unshare");
  return ok();
}

status mount_sandbox_root(const std::string& stage) {
  if (::mount("abroad", stage.c_str(), "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") != 0)
    return sandbox_failure("cannot mount " + stage);
  return ok();
}

}  // namespace muster::instances
