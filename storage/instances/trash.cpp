#include "storage/instances/trash.hpp"

#include "schemas/basic/fault_point.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/owners/running_clock.hpp"
#include "storage/owners/settled_clock.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <functional>
#include <sys/mount.h>
#include <sys/stat.h>

namespace muster::instances {

namespace fs = std::filesystem;

namespace {

using namespace std::chrono_literals;
constexpr std::uint64_t kept_s = 3600;
constexpr std::uint64_t lost_kept_s = 7 * 24 * kept_s;
constexpr std::uintmax_t room_most = 20ULL << 30;

/// Renamed, so it stays on its file system. Gives where it is.
result<fs::path> put_into(const std::string& data_dir, const fs::path& trash, const fs::path& what,
                          const std::string& name) {
  std::error_code failed;
  fs::create_directories(trash, failed);
  if (failed)
    return fail(errc::refused, "cannot create " + trash.string() + ": " + failed.message());
  ::chmod(trash.c_str(), 0700);
  const auto stem = name + "." + std::to_string(storage::running_s(data_dir));
  auto to = trash / stem;
  for (int n = 2; fs::exists(to, failed); ++n) to = trash / (stem + "-" + std::to_string(n));
  storage::rename_tree(what, to, failed);
  if (failed)
    return fail(errc::refused,
                "cannot move " + what.string() + " to " + trash.string() + ": " + failed.message());
  return to;
}

/// Moves `what` to the trash so that a power cut cannot undo the move. The records of the files are
/// on another disk, and are removed next.
status put_durably_into(const std::string& data_dir, const fs::path& trash, const fs::path& what,
                        const std::string& name) {
  MUSTER_TRY(put_into(data_dir, trash, what, name));
  MUSTER_TRY(storage::sync_directory(trash));
  return storage::sync_directory(what.parent_path());
}

/// What cannot come again under its name is spared if it does: somebody has brought it back.
void spare(const std::string& data_dir, const std::string& directory, const std::string& name) {
  constexpr std::size_t spared_most = 1000;
  if (!name.starts_with("tree-") && !name.starts_with("snapshots/")) return;
  auto was = storage::load_provenance(data_dir, directory);
  if (!was) return;
  was->spared.push_back(name);
  if (was->spared.size() > spared_most) was->spared.erase(was->spared.begin());
  (void)storage::store_provenance(data_dir, directory, *was).ok();
}

/// Second in which it came, by its name; 0: nothing was thrown away under such a name.
std::uint64_t came_at(const std::string& name) {
  const auto dot = name.rfind('.');
  std::uint64_t at = 0;
  if (dot == std::string::npos) return 0;
  std::from_chars(name.data() + dot + 1, name.data() + name.size(), at);
  return at < storage::running_since_s ? 0 : at;
}

/// What was thrown away, the oldest first.
std::vector<std::pair<std::uint64_t, fs::path>> thrown_into(const fs::path& trash) {
  std::vector<std::pair<std::uint64_t, fs::path>> all;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(trash, ignored))
    if (const auto at = came_at(entry.path().filename().string()); at != 0)
      all.emplace_back(at, entry.path());
  std::sort(all.begin(), all.end());
  return all;
}

/// Less than a tenth of the disk is free.
bool is_short_of_room(const fs::path& trash) {
  const auto space = storage::space_of(trash);
  return space && space->free < std::min(space->total / 10, room_most);
}

/// Also a replica, which is read-only.
void remove_thrown(const fs::path& path, std::error_code& failed) {
  storage::drop_readonly_snapshots_in(path);
  storage::remove_tree(path, failed);
}

bool is_kept_after_failover(const fs::path& thrown) {
  return ::access((thrown.string() + lost_name).c_str(), F_OK) == 0;
}

/// @param outcome receives the error of an entry that cannot be deleted
bool sweep(const fs::path& trash, std::uint64_t now, status& outcome) {
  bool has_removed = false;
  for (const auto& [at, path] : thrown_into(trash)) {
    const bool is_lost = is_kept_after_failover(path);
    const auto until = at + (is_lost || unreplicated_mark_of(path) ? lost_kept_s : kept_s);
    if (until > now && (is_lost || !is_short_of_room(trash))) continue;
    if (!mounts_below(path.string()).empty()) continue;
    std::error_code failed;
    remove_thrown(path, failed);
    if (failed && failed != std::errc::no_such_file_or_directory)
      outcome = fail(errc::refused, "Cannot delete " + path.string() + ": " + failed.message());
    has_removed = true;
  }
  return has_removed;
}

std::vector<fs::path> trashes_of(const std::string& data_dir) {
  std::vector<fs::path> all{data_dir + paths::trash, data_dir + paths::backup_trash};
  for (const auto& pool : storage::own_pools(data_dir))
    all.push_back(paths::pool(data_dir, pool) + "/trash");
  return all;
}

std::vector<fs::path> trashes_of(const std::string& data_dir, const std::string& pool) {
  if (pool.empty()) return {data_dir + paths::trash, data_dir + paths::backup_trash};
  if (!storage::is_own_pool(data_dir, pool)) return {};
  return {paths::pool(data_dir, pool) + "/trash"};
}

/// Returns the trash of all pools for which `wanted` is true, the oldest first.
std::vector<std::string> trash_where(const std::string& data_dir,
                                     const std::function<bool(const fs::path&)>& wanted) {
  std::vector<std::pair<std::uint64_t, fs::path>> all;
  for (const auto& trash : trashes_of(data_dir))
    for (auto& one : thrown_into(trash))
      if (wanted(one.second)) all.push_back(std::move(one));
  std::sort(all.begin(), all.end());
  std::vector<std::string> paths;
  paths.reserve(all.size());
  for (const auto& one : all) paths.push_back(one.second);
  return paths;
}

std::vector<std::string> ordinary_trash_beside(const std::string& data_dir,
                                               const std::string& path) {
  return trash_where(data_dir, [&](const fs::path& thrown) {
    return !is_kept_after_failover(thrown) && storage::is_same_disk(thrown, path) &&
           mounts_below(thrown).empty();
  });
}

}  // namespace

std::vector<std::string> mounts_below(const std::string& folder) {
  auto all = storage::mount_points_below(folder);
  std::erase_if(all, [](const auto& point) { return storage::find_anchor(point).has_value(); });
  return all;
}

status unmount_below(const std::string& folder,
                     const std::function<bool(const std::string&)>& stays) {
  auto points = storage::mount_points_below(folder);
  std::error_code failed;
  std::erase(points, fs::canonical(folder, failed).string());
  if (stays) std::erase_if(points, stays);
  std::reverse(points.begin(), points.end());
  for (const auto& point : points)
    if (::umount2(point.c_str(), UMOUNT_NOFOLLOW) != 0)
      return fail(errc::refused, "cannot unmount " + point + ": " + std::strerror(errno));
  return ok();
}

std::vector<std::string> trees_in(const std::string& directory) {
  std::vector<std::string> all;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(directory, failed)) {
    const auto name = entry.path().filename().string();
    if (name == "upper" || name == "rootfs" || name.starts_with("tree-") ||
        name.starts_with(arrived_name))
      all.push_back(name);
  }
  for (const auto& entry : fs::directory_iterator(directory + "/snapshots", failed))
    all.push_back("snapshots/" + entry.path().filename().string());
  return all;
}

status move_tree_to_trash(const std::string& data_dir, object_id id, const std::string& name,
                          bool deletes_now) {
  const fs::path directory = container_directory(data_dir, id);
  std::error_code failed;
  const auto trash = fs::is_symlink(directory, failed)
                         ? fs::path(data_dir) / "storage-pools" / pool_of(data_dir, id) / "trash"
                         : fs::path(data_dir) / "trash";
  if (deletes_now) return remove_at_once(data_dir, trash, directory / name);
  MUSTER_TRY(put_durably_into(data_dir, trash, directory / name,
                              container_name(id) + "-" + fs::path(name).filename().string()));
  spare(data_dir, directory, name);
  return ok();
}

status move_to_trash(const std::string& data_dir, object_id id) {
  const auto name = container_name(id);
  const fs::path directory = container_directory(data_dir, id);
  std::error_code failed;
  const bool is_linked = fs::is_symlink(directory, failed);
  fs::path real = directory;
  fs::path trash = fs::path(data_dir) / "trash";
  if (is_linked) {
    const auto pool = pool_of(data_dir, id);
    real = pool_directory(data_dir, pool, id);
    trash = fs::path(data_dir) / "storage-pools" / pool / "trash";
    if (!fs::exists(real, failed))
      return fail(errc::refused, "the instance's files are missing from the storage pool \"" +
                                     pool + "\": is the pool mounted on this member?");
  }
  if (const auto mounts = mounts_below(real.string()); !mounts.empty())
    return fail(errc::refused, mounts.back() + " is still mounted");
  if (fs::exists(real, failed)) MUSTER_TRY(put_durably_into(data_dir, trash, real, name));
  storage::remove_provenance(data_dir, directory);
  if (is_linked) fs::remove(directory, failed);
  const fs::path logs = fs::path(data_dir) / "logs" / name;
  if (!fs::exists(logs, failed)) return ok();
  auto moved = put_into(data_dir, fs::path(data_dir) / "trash", logs, name + ".logs");
  return moved ? ok() : status(moved.error());
}

status move_into(const std::string& data_dir, const std::string& trash, const std::string& what) {
  return put_durably_into(data_dir, trash, what, fs::path(what).filename().string());
}

status move_backup_to_trash(const std::string& data_dir, const std::string& path) {
  std::error_code failed;
  if (!fs::exists(path, failed)) return ok();
  return move_into(data_dir, data_dir + paths::backup_trash, path);
}

bool take_backup_from_trash(const std::string& data_dir, const std::string& path) {
  std::error_code failed;
  if (fs::exists(path, failed)) return false;
  const auto all = thrown_into(data_dir + paths::backup_trash);
  const auto stem = fs::path(path).filename().string() + ".";
  const auto last = std::find_if(all.rbegin(), all.rend(), [&](const auto& one) {
    return one.second.filename().string().starts_with(stem);
  });
  if (last == all.rend()) return false;
  fs::create_directories(fs::path(path).parent_path(), failed);
  fs::rename(last->second, path, failed);
  return !failed;
}

status move_to_pool_trash(const std::string& data_dir, const std::string& pool,
                          const std::string& folder) {
  std::error_code failed;
  if (!fs::exists(folder, failed)) return ok();
  return move_into(data_dir, paths::pool(data_dir, pool) + "/trash", folder);
}

namespace {

/// What commands have written for who asked for a record of it.
void drop_old_outputs(const std::string& data_dir) {
  constexpr std::uint64_t kept_ms = 48ULL * 3'600'000;
  const auto now = storage::settled_ms(data_dir);
  std::error_code none;
  for (const auto& logs : fs::directory_iterator(data_dir + paths::logs, none)) {
    std::error_code no_outputs;
    for (const auto& file : fs::directory_iterator(logs.path() / "exec-output", no_outputs)) {
      struct stat about{};
      if (::lstat(file.path().c_str(), &about) == 0 && S_ISREG(about.st_mode) &&
          static_cast<std::uint64_t>(about.st_mtime) * 1000 + kept_ms < now)
        ::unlink(file.path().c_str());
    }
  }
}

}  // namespace

status note_if_lost(const std::string& data_dir, const instance& row) {
  const auto directory = container_directory(data_dir, row.head.id);
  const auto who = load_container_identity(directory);
  const bool is_lost =
      who && std::find(row.lost.begin(), row.lost.end(), who->generation) != row.lost.end();
  return is_lost ? storage::write_file_durably(directory + lost_name, "") : ok();
}

status mark_unreplicated(const std::string& directory, const unreplicated_mark& mark) {
  return storage::write_file_durably(directory + unreplicated_name,
                                     std::to_string(mark.instance.value) + " " +
                                         std::to_string(mark.generation) + " " +
                                         std::to_string(mark.owner.value) + "\n");
}

std::optional<unreplicated_mark> unreplicated_mark_of(const std::string& directory) {
  std::ifstream file(directory + unreplicated_name);
  unreplicated_mark mark;
  if (!(file >> mark.instance.value >> mark.generation >> mark.owner.value)) return std::nullopt;
  return mark;
}

status sweep_trash(const std::string& data_dir, const std::string& pool,
                   std::vector<std::string>& swept) {
  if (pool.empty()) drop_old_outputs(data_dir);
  const auto now = storage::running_s(data_dir);
  auto outcome = ok();
  for (const auto& trash : trashes_of(data_dir, pool))
    if (sweep(trash, now, outcome)) swept.push_back(trash);
  return outcome;
}

bool is_trash_in_the_way(const std::string& data_dir, const std::string& pool) {
  const auto all = trashes_of(data_dir, pool);
  return std::any_of(all.begin(), all.end(), [](const fs::path& trash) {
    if (!is_short_of_room(trash)) return false;
    const auto thrown = thrown_into(trash);
    if (storage::shared_pool_at(trash)) return !thrown.empty();  // a look inside could block
    return std::any_of(thrown.begin(), thrown.end(),
                       [](const auto& one) { return !is_kept_after_failover(one.second); });
  });
}

std::vector<std::string> kept_after_failover(const std::string& data_dir) {
  return trash_where(data_dir, is_kept_after_failover);
}

status release_kept_files(const std::string& path) {
  if (::unlink((path + lost_name).c_str()) == 0) return ok();
  return fail(errc::refused, "Failed to remove " + path + lost_name + ": " + std::strerror(errno));
}

bool has_ordinary_trash(const std::string& data_dir, const std::string& path) {
  return !ordinary_trash_beside(data_dir, path).empty();
}

status reclaim_trash(const std::string& data_dir, const std::string& path, std::uint64_t bytes) {
  std::vector<std::string> chosen;
  const auto fits = [&] { return storage::check_room(path, bytes).ok(); };
  for (auto& thrown : ordinary_trash_beside(data_dir, path)) {
    if (fits()) break;
    bytes -= std::min(bytes, storage::allocated_bytes(thrown));
    chosen.push_back(std::move(thrown));
  }
  if (!fits()) return ok();
  for (const auto& thrown : chosen) {
    std::error_code failed;
    remove_thrown(thrown, failed);
    if (failed) return fail(errc::refused, "Failed to remove " + thrown + ": " + failed.message());
  }
  return ok();
}

void keep_trash(const std::string& data_dir, const std::string& trash) {
  const auto own = fs::path(data_dir) / "trash";
  std::error_code ignored;
  fs::create_directories(own, ignored);
  ::chmod(own.c_str(), 0700);
  for (const auto& [at, path] : thrown_into(trash))
    fs::rename(path, own / path.filename(), ignored);
}

void empty_trash(const std::string& trash) {
  for (const auto& [at, path] : thrown_into(trash)) {
    std::error_code ignored;
    if (mounts_below(path.string()).empty()) remove_thrown(path, ignored);
  }
}

status remove_at_once(const std::string& data_dir, const std::string& trash,
                      const std::string& what) {
  std::error_code failed;
  if (!fs::exists(what, failed)) return ok();
  // Never half in its place; and if this is cut short, the rest goes as all trash does.
  const auto doomed = put_into(data_dir, trash, what, fs::path(what).filename().string());
  if (!doomed) return doomed.error();
  fault_point("trash.before_remove");
  storage::remove_tree(*doomed, failed);
  if (!failed) return ok();
  return fail(errc::refused, "cannot remove " + what + ": " + failed.message());
}

std::vector<thrown_away> look_into_trash(const std::string& data_dir) {
  const auto now = storage::running_s(data_dir);
  std::vector<thrown_away> all;
  const auto add = [&](const std::string& pool, const std::string& trash) {
    for (const auto& [at, path] : thrown_into(trash))
      all.push_back({pool, path, now - std::min(now, at)});
  };
  add("default", data_dir + paths::trash);
  for (const auto& pool : storage::own_pools(data_dir))
    add(pool, paths::pool(data_dir, pool) + "/trash");
  std::stable_sort(all.begin(), all.end(), [](const thrown_away& a, const thrown_away& b) {
    return a.seconds_ago < b.seconds_ago;
  });
  return all;
}

}  // namespace muster::instances
