#include "tools/box/lxc/lxcfs_mounts.hpp"

#include "actors/host/limits/lxcfs.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/box/files/mounts.hpp"

#include <list>
#include <sys/mount.h>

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
      (void)place_mount(tree.fd, to).ok();  // a container may lack the file
    return ok();
  });
}

}  // namespace muster::instances
