#include "tools/box/oci/image_volumes.hpp"

#include "schemas/applications.hpp"
#include "schemas/disk_sources.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"
#include "tools/box/devices/disks.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/file_server.hpp"
#include "tools/box/files/pack.hpp"
#include "tools/box/files/root.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Opens a directory of a container's root. Symbolic links do not lead out of that root.
int open_in_root(int root, const std::string& path) {
  open_how how{O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0, RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
  return static_cast<int>(::syscall(SYS_openat2, root, path.c_str(), &how, sizeof how));
}

int open_root(const std::string& path) {
  return ::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/// Returns a path by which a child process finds the open directory.
std::string path_to_descriptor(int directory) {
  return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(directory);
}

failure volume_failure(const std::string& what) {
  return fail(errc::refused, what + ": " + std::strerror(errno));
}

status remove_device_nodes(const std::string& directory) {
  namespace fs = std::filesystem;
  std::error_code failed;
  for (fs::recursive_directory_iterator at(directory, failed), end; !failed && at != end;
       at.increment(failed))
    if (const auto type = at->symlink_status(failed);
        (fs::is_block_file(type) || fs::is_character_file(type)) &&
        ::unlink(at->path().c_str()) != 0)
      return volume_failure("Failed to remove " + at->path().string());
  return failed ? fail(errc::refused, "Failed to list " + directory + ": " + failed.message())
                : ok();
}

/// Fills an empty volume with the files that the image has at the volume's mount path. Another
/// container may change the volume meanwhile, so the files are first copied to a staging directory
/// and then renamed into the volume. If a crash has left a complete staging directory, the renaming
/// is resumed.
/// @param is_requested the disk has `initial.copy`, so the volume's owner does not matter
status seed_volume(const disk& d, int image_root, const std::string& files, bool is_requested) {
  namespace fs = std::filesystem;
  const auto staged = d.directory + "/seed" +
                      (d.host_path.empty() ? "" : "-" + sha256_hex(d.host_path).substr(0, 16));
  std::error_code failed;
  struct stat about{};
  if (!fs::exists(staged, failed)) {
    const storage::descriptor source(open_in_root(image_root, d.path));
    if (source.fd < 0 || ::stat(files.c_str(), &about) != 0 ||
        (!is_requested && (about.st_uid != 0 || about.st_gid != 0)) ||
        !fs::is_empty(files, failed) || failed)
      return ok();
    fs::remove_all(staged + ".new", failed);
    MUSTER_TRY(copy_tree(path_to_descriptor(source.fd) + "/.", staged + ".new", [] {}));
    MUSTER_TRY(remove_device_nodes(staged + ".new"));
    if (::rename((staged + ".new").c_str(), staged.c_str()) != 0)
      return volume_failure("Failed to rename " + staged + ".new");
  }
  if (::stat(staged.c_str(), &about) != 0) return volume_failure("Failed to read " + staged);
  for (const auto& entry : fs::directory_iterator(staged, failed)) {
    const auto to = files + "/" + entry.path().filename().string();
    if (::renameat2(AT_FDCWD, entry.path().c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) != 0 &&
        errno != EEXIST)
      return volume_failure("Failed to create " + to);
  }
  if (::chown(files.c_str(), about.st_uid, about.st_gid) != 0 ||
      ::chmod(files.c_str(), about.st_mode & 07777) != 0)
    return volume_failure("Failed to set the owner of " + files);
  MUSTER_TRY(storage::sync_directory(files));
  fs::remove_all(staged, failed);
  return ok();
}

/// Applies `initial.copy`. Changes the mount namespace of this process.
status copy_covered_files(const container& c, layout how, const disk& d) {
  const auto alone = begin_alone();
  const auto shown = alone ? show_tree(c, how, {}) : alone.error();
  MUSTER_TRY(shown);
  const auto opened = open_volume_directory(d);
  if (!opened) return d.is_required ? status(opened.error()) : ok();
  const storage::descriptor target(*opened);
  const storage::descriptor root(open_root(*shown));
  return seed_volume(d, root.fd, path_to_descriptor(target.fd) + "/.", true);
}

/// Opens the directory `path` in the new root file system. Creates missing directories of the path
/// with the owner and mode that they have in the old root.
result<int> open_or_create(int new_root, int old_root, const std::filesystem::path& path) {
  const int found = open_in_root(new_root, path);
  if (found >= 0) return found;
  if (errno != ENOENT || !path.has_relative_path()) return volume_failure(path);
  const auto above = open_or_create(new_root, old_root, path.parent_path());
  MUSTER_TRY(above);
  const storage::descriptor parent(*above);
  const storage::descriptor old(open_in_root(old_root, path));
  const auto name = path.filename().string();
  struct stat about{};
  if (::fstat(old.fd, &about) != 0 ||
      ::mkdirat(parent.fd, name.c_str(), about.st_mode & 07777) != 0 ||
      ::fchownat(parent.fd, name.c_str(), about.st_uid, about.st_gid, AT_SYMLINK_NOFOLLOW) != 0)
    return volume_failure(path);
  const int created = open_in_root(new_root, path);
  return created >= 0 ? result<int>(created) : volume_failure(path);
}

status copy_image_volume(int old_root, int new_root, const std::string& path,
                         const std::function<void()>& report) {
  const storage::descriptor source(open_in_root(old_root, path));
  if (source.fd < 0) return errno == ENOENT ? ok() : volume_failure(path);
  const auto opened = open_or_create(new_root, old_root, path);
  MUSTER_TRY(opened);
  const storage::descriptor target(*opened);
  std::error_code failed;
  std::vector<std::filesystem::path> of_new_image;
  for (const auto& entry :
       std::filesystem::directory_iterator(path_to_descriptor(target.fd), failed))
    of_new_image.push_back(entry.path());
  for (const auto& entry : of_new_image)
    if (!failed) std::filesystem::remove_all(entry, failed);
  if (failed) return fail(errc::refused, path + ": " + failed.message());
  return copy_tree(path_to_descriptor(source.fd) + "/.", path_to_descriptor(target.fd) + "/.",
                   report);
}

}  // namespace

status seed_volumes(const container& c, layout how) {
  for (const auto& d : c.disks)
    if (value_in(c.config, initial_copy_key(d.device)) == "due")
      if (const auto copied = run_in_child([&] { return copy_covered_files(c, how, d); }); !copied)
        return fail(copied.error().code, "Failed to apply initial.copy of device \"" + d.device +
                                             "\": " + copied.error().detail);
  if (!is_application(c.config)) return ok();
  // The unpacked image, the container's root file system and a volume all store user and group ids
  // without the container's id shift, so the ids need no translation.
  const auto root =
      how == layout::overlay
          ? unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image) + "/rootfs"
          : find_tree(c, how);
  MUSTER_TRY(root);
  const storage::descriptor image_root(open_root(*root));
  for (const auto& d : c.disks) {
    if (d.directory.empty() || !d.host_path.empty() || d.is_read_only ||
        c.config.contains(initial_copy_key(d.device)))
      continue;
    MUSTER_TRY(
        seed_volume(d, image_root.fd, d.directory + "/files", false)
            .context("Failed to fill the volume of device \"" + d.device + "\" from the image"));
  }
  return ok();
}

status copy_image_volumes(const box::renew_root& request, layout how,
                          const std::function<void()>& report) {
  auto before = request.target;
  before.image = request.old_image;
  before.tree = request.old_tree;
  // Nothing is copied if the image declares no volumes, or if the instance's old files are lost.
  if (request.image_volumes.empty() || !find_tree(before, how)) return ok();
  const auto ids = begin_alone(request.target);
  MUSTER_TRY(ids);
  const bool is_overlay = how == layout::overlay;
  const auto old_path = is_overlay ? show_tree(before, how, *ids) : find_tree(before, how);
  MUSTER_TRY(old_path);
  const storage::descriptor old_root(open_root(*old_path));
  const auto new_path =
      is_overlay ? lay_out(request.target, how, *ids) : find_tree(request.target, how);
  MUSTER_TRY(new_path);
  const storage::descriptor new_root(open_root(*new_path));
  for (const auto& declared : request.image_volumes) {
    auto path = (std::filesystem::path("/") / declared).lexically_normal();
    if (!path.has_filename()) path = path.parent_path();
    if (!path.has_relative_path()) continue;  // skip "/", which a rebuild is meant to replace
    MUSTER_TRY(copy_image_volume(old_root.fd, new_root.fd, path, report)
                   .context("Failed to preserve the image's volume " + path.string() +
                            ", so the instance was not rebuilt"));
  }
  return ok();
}

}  // namespace muster::instances
