#include "tools/box/lxc/lxcfs_mounts.hpp"

#include "actors/host/limits/lxcfs.hpp"
#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/files/mounts.hpp"

#include <csignal>
#include <fcntl.h>
#include <list>
#include <sys/mount.h>
#include <unistd.h>

namespace muster::instances {

status renew_lxcfs(pid_t init, bool is_privileged) {
  const auto old = lxcfs_mounts_in(init).value_or(std::vector<lxcfs_mount>{});
  std::list<std::pair<std::string, storage::descriptor>> trees;
  if (!lxcfs_run().empty())
    for (const auto& file : lxcfs_files())
      if (const auto tree = copy_mount(lxcfs_directory / file, {}))
        trees.emplace_back("/" + file, *tree);
  return run_inside(init, is_privileged, [&]() -> status {
    for (const auto& o : old) (void)::umount2(o.at.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
    for (const auto& [to, tree] : trees)
      ignore_error(place_mount(tree.fd, to), "a container may lack the file");
    return ok();
  });
}

status start_own_lxcfs(const container& c) {
  using namespace std::chrono_literals;
  const auto failed = [](const std::string& why) {
    return fail(errc::refused, "Failed to start LXCFS for instances.lxcfs.per_instance: " + why);
  };
  const auto program = host::find_program("lxcfs");
  if (program.empty()) return failed("install the package lxcfs");
  const std::string place = own_lxcfs_directory(c);
  std::error_code reported_by_lxcfs;
  std::filesystem::create_directories(place, reported_by_lxcfs);
  auto child = child_process::start([&] {
    ::setsid();
    const int nothing = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    for (const int fd : {0, 1, 2}) ::dup2(nothing, fd);
    ::closefrom(3);  // releases the instance's lock
    ::execl(program.c_str(), "lxcfs", "--pidfile", (place + ".pid").c_str(), place.c_str(),
            nullptr);
    return 1;
  });
  for (const auto deadline = std::chrono::steady_clock::now() + 30s;
       std::chrono::steady_clock::now() < deadline;) {
    if (child.ends_within(5ms))
      return failed("lxcfs has exited; check that the host has /dev/fuse");
    if (::access((place + "/proc").c_str(), F_OK) == 0) {
      child.release();
      return ok();
    }
  }
  ::kill(child.release(), SIGKILL);  // lxcfs may be blocked in the kernel, so do not wait for it
  return failed("lxcfs has not mounted its file system within 30 s");
}

}  // namespace muster::instances
