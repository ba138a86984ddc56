#include "actors/workflows/volumes/volume_backups.hpp"

#include "actors/pools/volumes/disk_volumes.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_use.hpp"
#include "storage/disk/read_all.hpp"
#include "storage/disk/steady_file.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/settled_clock.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <map>
#include <sys/stat.h>

namespace muster::workflows {

namespace {

namespace fs = std::filesystem;
/// The mode bit that marks a backup which expires at its modification time.
constexpr mode_t expiry_mode_bit = S_IXUSR;
constexpr const char* unfinished_name = ".new";

failure name_taken(const std::string& name) {
  return fail(errc::conflict, "Backup \"" + name + "\" already exists");
}

/// Returns the error "cannot create PATH", with the reason from errno.
failure backup_creation_failure(const fs::path& path) {
  return fail(errc::unavailable, "cannot create " + path.string() + ": " + std::strerror(errno));
}

/// Takes the lock for naming backups, and for creating or removing the directory of unfinished
/// backups.
storage::resource_lock lock_backup_names(const std::string& directory) {
  return {storage::lock_kind::volume_backup_names, directory, storage::brief_lock_timeout};
}

/// Reserves the backup's name by creating its unfinished file. Returns the file's descriptor.
result<int> reserve_name(const std::string& directory, const std::string& name) {
  const auto held = lock_backup_names(directory);
  MUSTER_TRY(held);
  const auto path = directory + unfinished_name + "/" + name;
  std::error_code failed;
  if (inspect_backup(directory, name) || fs::exists(path, failed)) return name_taken(name);
  fs::create_directories(directory + unfinished_name, failed);
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
  return fd < 0 ? result<int>(backup_creation_failure(path)) : fd;
}

/// Records the backup's properties in the file's mode and modification time, and flushes the file
/// to disk.
status finish_backup(storage::steady_file& file, const volume_backup& as) {
  const timespec ends[2]{{0, UTIME_OMIT}, {static_cast<time_t>(as.expires_ms / 1000), 0}};
  const mode_t mode = (as.volume_only ? 0600 : 0400) | (as.expires_ms != 0 ? expiry_mode_bit : 0);
  if (::fchmod(file.fd(), mode) != 0 || ::futimens(file.fd(), ends) != 0)
    return backup_creation_failure(file.path());
  return file.sync();
}

/// Writes a consistent backup, even if instances write to the volume.
/// @param fd the open file `path`; this function closes it
status write_backup(const context& ctx, const caller& by, const packed_volume& what,
                    const std::string& path, int fd, const volume_backup& as) {
  storage::steady_file file(path, fd);
  const auto use = storage::folder_use::begin();
  MUSTER_TRY(use);
  auto packed =
      stream_volume_backup(ctx, by, what, [&](std::string_view part) { return file.append(part); });
  return packed ? finish_backup(file, as) : packed;
}

/// Syncs the directory and its ancestors, so that a file in it survives a power cut.
status sync_names(const std::string& data_dir, fs::path directory) {
  for (; directory.string().size() >= data_dir.size(); directory = directory.parent_path())
    MUSTER_TRY(storage::sync_directory(directory));
  return ok();
}

/// Lets `write` fill an unfinished backup file, and renames the file to its final name once it is
/// complete.
status store_backup(const context& ctx, const std::string& directory, const volume_backup& as,
                    const std::function<status(const std::string& path, int fd)>& write) {
  const auto unfinished = directory + unfinished_name + "/" + as.name;
  const auto fd = reserve_name(directory, as.name);
  MUSTER_TRY(fd);
  auto done = write(unfinished, *fd);
  {
    const auto held = lock_backup_names(directory);
    if (done && !held) done = held.error();
    std::error_code failed;
    fs::create_directories(directory, failed);
    if (done && ::rename(unfinished.c_str(), (directory + "/" + as.name).c_str()) != 0)
      done = backup_creation_failure(as.name);
    ::unlink(unfinished.c_str());
    if (held) ::rmdir((directory + unfinished_name).c_str());
  }
  if (done) done = sync_names(ctx.server().data_dir(), directory);
  update_backup_links(ctx);
  return done;
}

/// Returns whether the backups in `directory` can belong to the volume. A backup that is older than
/// the volume belongs to an earlier volume that had the same id.
bool may_belong_to(const volume& v, const std::string& directory) {
  std::error_code none;
  for (const auto& entry : fs::directory_iterator(directory, none))
    if (const auto f = inspect_backup(directory, entry.path().filename());
        f && f->made_ms < v.head.created_ms / 1000 * 1000)
      return false;
  return true;
}

/// Returns the volume's backup directory. Its name includes the volume's creation time, because ids
/// are reused after the cluster's records were rolled back.
std::string backups_in_cluster(const context& ctx, const std::string& cluster, const volume& v) {
  const auto above = ctx.server().data_dir() + paths::volume_backups + "/" + cluster + "/";
  // Earlier versions named the directory after the id alone.
  const auto before = above + std::to_string(v.head.id.value);
  const auto own = before + "-" + std::to_string(v.head.created_ms);
  std::error_code none;
  if (fs::exists(before, none) && !fs::exists(own, none) && may_belong_to(v, before))
    fs::rename(before, own, none);
  return own;
}

}  // namespace

std::string backups_of(const context& ctx, const state_view& s, const volume& v) {
  return backups_in_cluster(ctx, cluster_of(s), v);
}

void adopt_backups(const context& ctx, const state_view& s, const std::string& cluster,
                   const volume& was, const volume& now) {
  const auto from = backups_in_cluster(ctx, cluster, was);
  const auto to = backups_of(ctx, s, now);
  std::error_code none;
  (void)instances::take_backup_from_trash(ctx.server().data_dir(), from);
  fs::create_directories(fs::path(to).parent_path(), none);
  if (fs::exists(from, none) && !fs::exists(to, none)) fs::rename(from, to, none);
}

std::optional<volume_backup> inspect_backup(const std::string& directory, const std::string& name) {
  struct stat about{};
  if (::lstat((directory + "/" + name).c_str(), &about) != 0 || !S_ISREG(about.st_mode)) return {};
  volume_backup f{name, static_cast<std::uint64_t>(about.st_ctim.tv_sec) * 1000};
  // Earlier versions marked an expiring backup only by a modification time in the future.
  const bool is_later = about.st_mtim.tv_sec > about.st_ctim.tv_sec;
  if (is_later || (about.st_mode & expiry_mode_bit) != 0)
    f.expires_ms = static_cast<std::uint64_t>(about.st_mtim.tv_sec) * 1000;
  f.volume_only = (about.st_mode & S_IWUSR) != 0;
  return f;
}

std::vector<volume_backup> backups_in(const std::string& directory) {
  std::vector<volume_backup> all;
  std::error_code none;
  for (const auto& place : {directory, directory + unfinished_name})
    for (const auto& entry : fs::directory_iterator(place, none))
      if (const auto f = inspect_backup(place, entry.path().filename())) all.push_back(*f);
  std::sort(all.begin(), all.end(),
            [](const volume_backup& x, const volume_backup& y) { return x.name < y.name; });
  return all;
}

status stream_volume_backup(const context& ctx, const caller& by, const packed_volume& what,
                            const part_sink& take) {
  const auto now = stable_copy::take(ctx, by, what.of);
  MUSTER_TRY(now);
  auto files = what.files;
  files.front() = (*now)->files();
  if (volumes::is_packed_as_disk(*ctx.server().local_view(), what.of))
    return volumes::pack_disks(files, what.names, what.index, what.compression, take);
  if (what.of.content != "iso")
    return volumes::pack(files, what.names, what.index, what.compression, take);
  const auto path = volumes::disk_in(files.front());
  const storage::descriptor iso(
      ::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  return storage::read_all(iso.fd, path, take);
}

status make_volume_backup(const context& ctx, const caller& by, const packed_volume& what,
                          const std::string& directory, const volume_backup& as) {
  return store_backup(ctx, directory, as, [&](const std::string& path, int fd) {
    return write_backup(ctx, by, what, path, fd, as);
  });
}

status receive_volume_backup(const context& ctx, const std::string& directory,
                             const volume_backup& as, const part_source& read) {
  return store_backup(ctx, directory, as, [&](const std::string& path, int fd) {
    storage::steady_file file(path, fd);
    const auto received = read([&](std::string_view part) { return file.append(part); });
    return received ? finish_backup(file, as) : received;
  });
}

status rename_volume_backup(const std::string& directory, const std::string& name,
                            const std::string& next) {
  {
    const auto held = lock_backup_names(directory);
    MUSTER_TRY(held);
    const auto all = backups_in(directory);
    const auto path = directory + "/" + next;
    if (std::any_of(all.begin(), all.end(), [&](const volume_backup& f) { return f.name == next; }))
      return name_taken(next);
    if (::rename((directory + "/" + name).c_str(), path.c_str()) != 0)
      return fail(errc::refused,
                  "Failed to rename the backup to " + path + ": " + std::strerror(errno));
  }
  return storage::sync_directory(directory);
}

void drop_unfinished_backups(const context& ctx) {
  const auto s = ctx.server().local_view();
  std::error_code none;
  for (const auto& v : s->referring<volume>(by_id(table::member, ctx.server().self())))
    fs::remove_all(backups_of(ctx, *s, v) + unfinished_name, none);
}

void drop_expired_backups(const context& ctx) {
  const auto s = ctx.server().local_view();
  const auto& data_dir = ctx.server().data_dir();
  const auto now = storage::settled_ms(data_dir);
  for (const auto& v : s->referring<volume>(by_id(table::member, ctx.server().self()))) {
    const auto directory = backups_of(ctx, *s, v);
    auto removed = ok();
    for (const auto& f : backups_in(directory))
      if (f.expires_ms != 0 && f.expires_ms <= now)
        if (auto moved = instances::move_backup_to_trash(data_dir, directory + "/" + f.name);
            !moved)
          removed = std::move(moved);
    reconcile::record_job({"delete expired backups", key_of(v)}, removed);
  }
  update_backup_links(ctx);
}

/// Updates the symbolic links POOL/PROJECT_VOLUME to the backup directories. The links are created
/// in backups/custom, beside the directories that are named after cluster uuids.
void update_backup_links(const context& ctx) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::volume_backup_links, {},
                                             storage::brief_lock_timeout);
  if (!one_at_a_time) return;  // the next call corrects the links
  const auto s = ctx.server().local_view();
  const fs::path above = ctx.server().data_dir() + paths::volume_backups;
  std::map<fs::path, fs::path> wanted;
  std::error_code none;
  for (const auto& v : s->referring<volume>(by_id(table::member, ctx.server().self())))
    if (const fs::path directory = backups_of(ctx, *s, v);
        fs::exists(directory, none) && !fs::is_empty(directory, none))
      wanted[above / state::pool_name(*s, v) / (project_name(*s, v.head.project) + "_" + v.name)] =
          ".." / directory.lexically_relative(above);
  for (const auto& pool : fs::directory_iterator(above, none)) {
    for (const auto& entry : fs::directory_iterator(pool.path(), none)) {
      const auto at = wanted.find(entry.path());
      if (!entry.is_symlink(none)) continue;
      if (at != wanted.end() && fs::read_symlink(entry.path(), none) == at->second)
        wanted.erase(at);
      else
        fs::remove(entry.path(), none);
    }
    fs::remove(pool.path(), none);  // succeeds only if the directory is empty
  }
  for (const auto& [path, to] : wanted) {
    fs::create_directories(path.parent_path(), none);
    fs::create_symlink(to, path, none);
  }
}

status unpack_volume(const std::string& file, const std::vector<std::string>& names, bool is_block,
                     const volumes::places& to, const std::string& cluster) {
  return is_block ? volumes::unpack_disks(file, names, to, cluster)
                  : volumes::unpack(file, names, to, cluster);
}

}  // namespace muster::workflows
