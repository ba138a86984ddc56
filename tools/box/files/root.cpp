#include "tools/box/files/root.hpp"

#include "actors/host/limits/disk_size.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/position_files.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/pack.hpp"

#include <cstring>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Creates an empty upper layer, unless one exists.
status begin_upper(const container& c, const std::string& tree) {
  const auto ids = file_ids_of(c);
  MUSTER_TRY(ids);
  const auto files = begin_files(tree);
  MUSTER_TRY(files);
  const bool is_new = ::mkdir(files->c_str(), 0755) == 0;
  if (!is_new && errno == EEXIST) return ok();
  if (!is_new || ::chown(files->c_str(), ids->base, ids->base) != 0)
    return fail(errc::refused, "cannot create " + *files + ": " + std::strerror(errno));
  // A volume is a file system of its own, which no sync of the instance's directory reaches.
  return storage::find_anchor(tree) ? storage::write_error_watch(tree).sync() : ok();
}

/// An overlay does not have the mount flags of its upper layer, which `block.mount_options` sets.
status inherit_mount_flags(const std::string& overlay, const std::string& upper) {
  constexpr unsigned long inherited =
      ST_NOSUID | ST_NODEV | ST_NOEXEC | ST_NOATIME | ST_NODIRATIME;  // equal to the MS_ flags
  struct statvfs own{};
  struct statvfs below{};
  if (::statvfs(overlay.c_str(), &own) == 0 && ::statvfs(upper.c_str(), &below) == 0 &&
      ::mount("", overlay.c_str(), nullptr,
              MS_REMOUNT | MS_BIND | ((own.f_flag | below.f_flag) & inherited), nullptr) == 0)
    return ok();
  return fail(errc::refused,
              "Failed to apply block.mount_options to " + overlay + ": " + std::strerror(errno));
}

/// Copies the image under a temporary name, and renames the complete copy.
status copy_image(const container& c, const std::string& name, const std::function<void()>& tell) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto place = directory + "/" + name;
  const auto unfinished = place + ".new";
  if (::access(place.c_str(), F_OK) == 0) return ok();
  std::error_code failed;
  storage::remove_tree(unfinished, failed);
  const auto files = begin_files(unfinished);
  MUSTER_TRY(files);
  MUSTER_TRY(copy_tree(lower_of(c), *files, tell));
  storage::rename_tree(unfinished, place, failed);
  if (failed) return fail(errc::refused, "cannot create " + place + ": " + failed.message());
  return storage::sync_directory(directory);
}

/// Marks the top directories of an upper layer as opaque, so that overlayfs ignores the image
/// below.
status hide_image_directories(const std::string& upper) {
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(upper, failed))
    if (std::filesystem::is_directory(entry.symlink_status(failed)) &&
        ::lsetxattr(entry.path().c_str(), "trusted.overlay.opaque", "y", 1, 0) != 0)
      return fail(errc::refused, "Failed to mark " + entry.path().string() + " as opaque: " +
                                     std::strerror(errno) + ". Unset rootfs.full_copy");
  return failed ? fail(errc::refused, "Failed to list " + upper + ": " + failed.message()) : ok();
}

/// Creates an upper layer that holds a copy of every file of the image. A program in the container
/// could produce the same layer, so everything that stores or transfers upper layers keeps it.
status copy_image_to_upper(const container& c, const std::function<void()>& tell) {
  if (::geteuid() != 0)
    return fail(errc::refused, "rootfs.full_copy needs a server that runs as root: unset the key");
  const auto ids = begin_alone(c);
  MUSTER_TRY(ids);
  const auto directory = container_directory(c.data_dir, c.id);
  const auto unfinished = directory + "/" + arrived_name + ".new";
  const auto unshifted = directory + "/lower";
  const storage::write_error_watch disk(directory);
  std::error_code failed;
  storage::remove_tree(unfinished, failed);
  MUSTER_TRY(begin_staging(unfinished, ids->base));
  if (::mkdir(unshifted.c_str(), 0755) != 0 && errno != EEXIST) return creation_failure(unshifted);
  MUSTER_TRY(bind_unshifted(unfinished, unshifted, *ids));
  const auto copied = copy_tree(lower_of(c), unshifted + "/rootfs", tell);
  ::umount2(unshifted.c_str(), MNT_DETACH);
  MUSTER_TRY(copied);
  MUSTER_TRY(hide_image_directories(unfinished + "/rootfs"));
  MUSTER_TRY(storage::write_error_watch(unfinished).sync());
  MUSTER_TRY(settle_root(unfinished, directory + "/" + c.tree));
  return disk.sync();
}

}  // namespace

std::string lower_of(const container& c) {
  return unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image) + "/rootfs";
}

result<std::string> find_tree(const container& c, layout how) {
  const auto place = container_directory(c.data_dir, c.id) + "/" + tree_name(c, how);
  // In a shared pool, a missing upper layer is one that is not attached. An empty upper layer must
  // not stand in for a lost one either.
  const auto directory = container_directory(c.data_dir, c.id);
  if (how == layout::overlay && c.tree.empty() && !storage::shared_pool_at(directory) &&
      !load_position(directory).value_or(stored_position{}).has_tree)
    MUSTER_TRY(begin_upper(c, place));
  const auto files = files_in(place);
  if (::access(files.c_str(), F_OK) == 0) return files;
  return fail(errc::refused, "the instance's files are not on this member: missing " + files);
}

result<std::string> lay_out(const container& c, layout how, const id_range& ids) {
  const auto directory = container_directory(c.data_dir, c.id);
  auto tree = find_tree(c, how);
  MUSTER_TRY(tree);
  storage::close_container(directory, 0);  // shuts out the user ids of the last run
  if (how == layout::overlay) lift_disk_size(c);
  auto mounted = how == layout::overlay ? mount_rootfs(lower_of(c), directory, *tree, ids) : ok();
  ignore_error(hold_to_disk_size(c), "a warning reports a size that the pool cannot enforce");
  storage::close_container(directory, ids.base);
  if (how == layout::copy) return tree;
  if (mounted && storage::root_volume_keys(c.config).contains("block.mount_options") &&
      storage::find_anchor(directory + "/" + tree_name(c, how)))
    mounted = inherit_mount_flags(directory + "/rootfs", *tree);
  return mounted ? result<std::string>(directory + "/rootfs") : mounted.error();
}

result<std::string> show_tree(const container& c, layout how, const id_range& ids) {
  const auto directory = container_directory(c.data_dir, c.id);
  auto tree = find_tree(c, how);
  MUSTER_TRY(tree);
  auto shown = how == layout::overlay ? mount_view(lower_of(c), directory, *tree, ids)
               : ids.count != 0       ? shift_owners(*tree, ids)
                                      : ok();
  MUSTER_TRY(shown);
  return how == layout::overlay ? directory + "/rootfs" : *tree;
}

result<layout> possible_layout(const std::string& directory) {
  if (::geteuid() != 0) return layout::overlay;  // liblxc mounts it, in the user's namespace
  std::error_code failed;
  const auto real = std::filesystem::canonical(directory, failed);
  if (failed) return fail(errc::refused, directory + ": " + failed.message());
  const auto ids = granted_range("root");
  auto can = try_overlay(real.parent_path().string() + "/.probe", ids ? *ids : id_range{});
  MUSTER_TRY(can);
  return *can ? layout::overlay : layout::copy;
}

status copy_files(const container& c, const std::function<void()>& tell) {
  return copy_image(c, "rootfs", tell);
}

status begin_tree(const container& c, layout how, const std::function<void()>& tell) {
  if (how == layout::copy) return copy_image(c, c.tree, tell);
  const auto directory = container_directory(c.data_dir, c.id);
  if (units::is_true(value_in(c.config, "rootfs.full_copy")) &&
      ::access((directory + "/" + c.tree).c_str(), F_OK) != 0)
    return copy_image_to_upper(c, tell);
  MUSTER_TRY(begin_upper(c, directory + "/" + c.tree));
  return storage::sync_directory(directory);
}

}  // namespace muster::instances
