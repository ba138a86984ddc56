#include "storage/driver_volumes/anchors.hpp"

#include "schemas/basic/fault_point.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/driver_volumes/shared_disks.hpp"
#include "storage/identity.hpp"

#include <array>
#include <cstring>
#include <filesystem>
#include <random>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>

namespace muster::storage {

namespace {

/// A dangling symbolic link in the anchor holds the id. The link has the name of the volume's data
/// directory, so nothing can be written there while the volume is not mounted.
constexpr const char* anchor_link = "files";
constexpr const char* anchor_attribute_prefix = "trusted.muster.";
/// The deepest anchor is containers/INSTANCE/arrived/snapshots/UUID.
constexpr int anchor_depth_max = 4;

failure anchor_failure(const std::string& action, const std::string& path) {
  return fail(errc::refused, "Failed to " + action + " " + path + ": " + std::strerror(errno));
}

std::string random_volume_name() {
  std::random_device random;
  std::string name(16, '0');
  for (auto& digit : name) digit = "0123456789abcdef"[random() % 16];
  return name;
}

/// Returns the path of a second hard link to the anchor's link. Files that come from an instance or
/// a backup cannot have that hard link, so they cannot pose as an anchor.
std::string proof_of(const anchor& what) {
  return what.pool.directory + "/" + volume_pool_files + "/" + what.id.name;
}

std::optional<anchor> read_anchor(const volume_pool& pool, const std::string& path) {
  const descriptor directory(open_beneath_mount(path));
  std::array<char, 128> link{};
  struct stat about{};
  if (::fstatat(directory.fd, anchor_link, &about, AT_SYMLINK_NOFOLLOW) != 0 ||
      ::readlinkat(directory.fd, anchor_link, link.data(), link.size() - 1) < 0)
    return std::nullopt;
  anchor found{pool, {}, path};
  struct stat proof{};
  std::istringstream(link.data()) >> found.id.family >> found.id.name >> found.id.is_checkpoint;
  const bool is_valid = found.id.name.find('/') == std::string::npos &&
                        ::lstat(proof_of(found).c_str(), &proof) == 0 &&
                        proof.st_ino == about.st_ino && proof.st_dev == about.st_dev;
  return is_valid ? std::optional(found) : std::nullopt;
}

status write_anchor(const anchor& what, bool is_borrowed) {
  const auto text = what.id.family + " " + what.id.name + (what.id.is_checkpoint ? " 1" : " 0");
  const auto link = what.path + "/" + anchor_link;
  if (::mkdir(what.path.c_str(), S_IRWXU) != 0) return anchor_failure("create", what.path);
  MUSTER_TRY(is_borrowed ? what.set_attribute(borrowed_attribute, "true") : ok());
  if (::symlink(text.c_str(), link.c_str()) != 0 ||
      ::link(link.c_str(), proof_of(what).c_str()) != 0)
    return anchor_failure("create", what.path);
  return sync_directory(what.path);
}

std::vector<std::string> entries_of(const std::string& directory) {
  std::vector<std::string> all;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory, failed), end; !failed && at != end;
       at.increment(failed))
    all.push_back(at->path());
  return all;
}

/// Calls `visit` for the mount points and the unmounted anchors in a tree.
void visit_possible_anchors(const volume_pool& pool, const std::string& path, int depth,
                            const std::function<void(const std::string&)>& visit) {
  if (is_mounted_on(path)) return visit(path);
  struct stat about{};
  if (::lstat(path.c_str(), &about) != 0 || !S_ISDIR(about.st_mode)) return;
  if (read_anchor(pool, path)) return visit(path);
  if (depth == 0) return;
  for (const auto& entry : entries_of(path)) visit_possible_anchors(pool, entry, depth - 1, visit);
}

/// Shared by the processes that use the pending directory. The maintenance takes the lock
/// exclusively, but only to list the directory.
struct pending_lock {
  pending_lock(const volume_pool& pool, int mode)
      : directory(::open(pending_directory(pool).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)),
        is_held(::flock(directory.fd, mode) == 0) {}
  descriptor directory;
  bool is_held;
};

status release_volume(const anchor& of) {
  return of.pool.driver->shared() ? release_shared(of) : of.pool.driver->release(of.pool, of.id);
}

/// Deletes an entry of the pending directory with its volume. If this fails,
/// `maintain_volume_pool` tries again and reports the error.
status delete_pending(const volume_pool& pool, const std::string& path) {
  const descriptor beneath(open_beneath_mount(path));
  if (beneath.fd < 0) return anchor_failure("open", path);
  const auto found = read_anchor(pool, path);
  MUSTER_TRY(found ? release_volume(*found) : ok());
  fault_point("anchor.after_release");
  if (found && ::unlink(proof_of(*found).c_str()) != 0)
    return anchor_failure("remove", proof_of(*found));
  for (const auto& entry : entries_of("/proc/self/fd/" + std::to_string(beneath.fd)))
    if (::remove(entry.c_str()) != 0) return anchor_failure("empty", path);
  if (remove_mount_point(path) != 0) return anchor_failure("remove", path);
  return found ? pool.driver->reclaim(pool, found->id.family) : ok();
}

std::vector<std::string> abandoned_entries(const volume_pool& pool) {
  const pending_lock alone(pool, LOCK_EX | LOCK_NB);
  return alone.is_held ? entries_of(pending_directory(pool)) : std::vector<std::string>{};
}

}  // namespace

std::string anchor::attribute(const std::string& name) const {
  const descriptor directory(open_beneath_mount(path));
  std::array<char, 1024> value{};
  const auto size = ::fgetxattr(directory.fd, (anchor_attribute_prefix + name).c_str(),
                                value.data(), value.size() - 1);
  return size < 0 ? "" : value.data();
}

status anchor::set_attribute(const std::string& name, const std::string& value) const {
  const descriptor directory(open_beneath_mount(path));
  if (::fsetxattr(directory.fd, (anchor_attribute_prefix + name).c_str(), value.data(),
                  value.size(), 0) != 0 ||
      ::fsync(directory.fd) != 0)
    return anchor_failure("set an attribute of", path);
  return ok();
}

mounted_volume anchor::with_config() const {
  return {pool, id, path, keys_in_lines(attribute(config_attribute))};
}

status anchor::mount() const {
  const auto active = pool.driver->activate(pool, &id);
  return active ? mount_for_all(*active, path) : active.error();
}

std::optional<volume_pool> pool_for_anchor(const std::string& path) {
  const auto parent = std::filesystem::path(path).parent_path();
  const auto pool = volume_pool_at(parent);
  struct stat own{};
  struct stat root{};
  const bool is_outside_volumes = pool && ::stat(parent.c_str(), &own) == 0 &&
                                  ::stat(pool->directory.c_str(), &root) == 0 &&
                                  own.st_dev == root.st_dev;
  return is_outside_volumes ? pool : std::nullopt;
}

std::optional<anchor> find_anchor(const std::string& path) {
  const auto pool = pool_for_anchor(path);
  return pool ? read_anchor(*pool, path) : std::nullopt;
}

std::vector<anchor> anchors_below(const volume_pool& pool, const std::string& directory) {
  std::vector<anchor> all;
  visit_possible_anchors(pool, directory, anchor_depth_max, [&](const std::string& path) {
    if (auto found = read_anchor(pool, path)) all.push_back(*std::move(found));
  });
  return all;
}

status create_anchor(const std::string& path, volume_id id,
                     const std::function<status(const anchor&)>& fill) {
  const auto pool = pool_for_anchor(path);
  if (!pool)
    return fail(errc::unavailable,
                "Failed to create " + path + ": its storage pool is not mounted");
  const pending_lock in_use(*pool, LOCK_SH);
  if (!in_use.is_held) return anchor_failure("lock", pending_directory(*pool));
  const auto name = random_volume_name();
  // The family and the volume need different names: ZFS marks a dataset as released by its name,
  // and children inherit the mark.
  if (id.family.empty()) id.family = random_volume_name();
  const bool is_borrowed = !id.name.empty();
  if (!is_borrowed) id.name = name;
  const anchor made{*pool, id, pending_directory(*pool) + "/" + name};
  auto done = write_anchor(made, is_borrowed);
  if (done) done = fill(made);
  fault_point("anchor.before_rename");
  if (done && rename_tree(made.path, path) != 0) done = anchor_failure("create", path);
  if (done) return sync_directory(std::filesystem::path(path).parent_path());
  ignore_error(delete_pending(*pool, made.path),
               "the pool's maintenance deletes abandoned volumes");
  return done;
}

int rename_tree(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) == 0) return 0;
  if (errno != EBUSY) return -1;
  if (find_anchor(from) && !is_mounted_on(to)) return rename_mount_point(from, to);
  errno = EBUSY;
  return -1;
}

void rename_tree(const std::string& from, const std::string& to, std::error_code& failed) {
  failed.assign(rename_tree(from, to) == 0 ? 0 : errno, std::generic_category());
}

void remove_tree(const std::string& path, std::error_code& failed) {
  failed.clear();
  if (const auto pool = pool_for_anchor(path))
    visit_possible_anchors(*pool, path, anchor_depth_max, [&](const std::string& directory) {
      const pending_lock in_use(*pool, LOCK_SH);
      const auto pending = pending_directory(*pool) + "/" + random_volume_name();
      if (in_use.is_held && rename_tree(directory, pending) == 0)
        ignore_error(delete_pending(*pool, pending),
                     "the pool's maintenance deletes abandoned volumes");
      else
        failed.assign(errno, std::generic_category());
    });
  if (!failed) std::filesystem::remove_all(path, failed);
}

status maintain_volume_pool(const volume_pool& pool) {
  status first_error = ok();
  const auto record = [&](const status& done) {
    if (first_error) first_error = done;
  };
  for (const char* kind : {"/containers", "/custom", "/trash"})
    visit_possible_anchors(
        pool, pool.directory + kind, anchor_depth_max, [&](const std::string& directory) {
          const auto found = is_mounted_on(directory) ? std::nullopt : read_anchor(pool, directory);
          if (found && !found->id.is_checkpoint && !pool.driver->shared()) record(found->mount());
        });
  for (const auto& entry : abandoned_entries(pool)) record(delete_pending(pool, entry));
  record(pool.driver->maintain(pool));
  record(update_stored_space(pool));
  return first_error;
}

}  // namespace muster::storage
