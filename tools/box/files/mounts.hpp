#pragma once
#include "actors/host/limits/user_ids.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"
#include "schemas/keys/shared_ids.hpp"

#include <functional>
#include <string>
#include <sys/types.h>

/// The root file system of a container: overlay over the unpacked image. For the helper process.
namespace muster::instances {

struct mount_wish {
  bool is_recursive = false;
  bool is_read_only = false;
  int user_namespace = -1;                                 ///< owners are shifted by its mapping
  propagation_kind propagation = propagation_kind::unset;  ///< unset: slave if it is recursive
};
/// A copy of what is seen at `from`, that has no place yet; gives its descriptor.
result<int> copy_mount(const std::string& from, const mount_wish& how);
/// Whether liblxc will be able to show `place` with other owners; it would not say why not.
status check_shiftable(const std::string& place, bool is_recursive, const id_range& ids);
status place_mount(int tree, const std::string& to);
/// Replaces the detached mount `tree` with a copy whose flags, such as read-only, cannot be
/// cleared.
status lock_mount_flags(int tree, bool is_directory);
/// Shows `from` at `to`, where ids that are shared with the container are the ones they are inside.
/// @param ids its own
status show_shared(const std::string& from, const std::string& to, bool is_recursive,
                   const std::vector<shared_ids>& all, const id_range& ids);
/// Does `work` in a child that has the container's files for its own. This process has one thread.
/// @errors errc::refused with what the work says
status run_inside(pid_t init, bool is_privileged, const std::function<status()>& work);

/// Mounts `directory`/rootfs: `lower` read only (seen through `ids`, if count is not 0) under
/// the folder `upper`. @errors errc::refused with the system's reason
status mount_rootfs(const std::string& lower, const std::string& directory,
                    const std::string& upper, const id_range& ids);
/// The same to read only, over whatever is mounted there: `upper` may be in use.
status mount_view(const std::string& lower, const std::string& directory, const std::string& upper,
                  const id_range& ids);
void unmount_rootfs(const std::string& directory);
/// What lies at `place` is seen with its owners shifted by `ids`.
status shift_owners(const std::string& place, const id_range& ids);
/// What lies at `from`, owners out of `ids` as the container sees them: so they are the same on
/// every member. It has no place yet; gives its descriptor. @param first the id that its root has
result<int> copy_unshifted(const std::string& from, const id_range& ids, unsigned first = 0);
/// `to` shows that.
status bind_unshifted(const std::string& from, const std::string& to, const id_range& ids);
/// A user namespace with these ids, held by its descriptor.
result<int> user_namespace_of(const id_range& ids);
/// This process becomes its root.
status enter_user_namespace(int space);
/// This process becomes root of a user namespace with these ids, and sees owners as it does. It has
/// one thread.
status enter_ids(const id_range& ids);
/// Whether the file system of `scratch`, a folder that is made and removed, takes overlays.
/// @errors errc::refused: it may, but something else is missing
result<bool> try_overlay(const std::string& scratch, const id_range& ids);

}  // namespace muster::instances
