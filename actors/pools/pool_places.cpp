#include "actors/pools/pool_places.hpp"

#include "actors/host/process/box_client.hpp"
#include "schemas/box/container.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/kept_images.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <filesystem>
#include <sys/stat.h>

namespace muster::keeper {

namespace fs = std::filesystem;

std::string pool_place(const std::string& data_dir, const std::string& pool) {
  return paths::pool(data_dir, pool);
}

std::string source_of(const pool_request& w, const std::string& own) {
  const auto noted = w.value("source", own);
  const bool was_own = (w.before || w.was_made) && noted.ends_with(own.substr(w.data_dir.size()));
  std::error_code failed;
  const bool is_there = !fs::is_symlink(own, failed) && fs::exists(own, failed);
  return was_own && is_there ? own : noted;
}

status link_place(const std::string& place, const std::string& source) {
  std::error_code failed;
  fs::create_directories(fs::path(place).parent_path(), failed);
  if (fs::is_symlink(place, failed)) {
    if (fs::read_symlink(place, failed) == source) return ok();
    fs::remove(place, failed);
  }
  fs::create_directory_symlink(source, place, failed);
  if (failed)
    return fail(errc::refused, "cannot link " + place + " to " + source + ": " + failed.message());
  return ok();
}

namespace {

/// What lies in a folder, but for what a new file system has.
std::vector<fs::path> names_below(const std::string& folder) {
  std::vector<fs::path> all;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(folder, failed))
    if (entry.path().filename() != "lost+found") all.push_back(entry.path());
  return all;
}

/// Files of an instance or a volume lie there, and say so themselves.
bool holds_known_files(const std::string& folder) {
  for (const char* kind : {"/containers", "/custom"})
    for (const auto& one : names_below(folder + kind))
      if (const auto who = instances::load_container_identity(one); who && !who->cluster.empty())
        return true;
  return false;
}

bool is_name_of_pool(const fs::path& path) {
  const auto name = path.filename();
  return name == "images" || name == "containers" || name == "custom" || name == "trash" ||
         name == "replicas" || name == storage::volume_pool_files;
}

/// How somebody decides what no mark can tell.
std::string by_word(const std::string& folder) {
  return "create an empty file " + folder + "/" + storage::pool_mark_name + " and try again";
}

/// It came along when the data directory was copied, and is not the folder that was copied.
bool came_along(const pool_request& w, const std::string& folder, const std::string& from) {
  std::error_code failed;
  const auto real = fs::canonical(folder, failed).string();
  const auto own = fs::canonical(w.data_dir, failed).string() + "/";
  return !failed && real.starts_with(own) &&
         !fs::equivalent(folder, pool_place(from, w.name), failed);
}

/// Whose mark it is decides, if it has one.
status may_keep(const pool_request& w, const std::string& folder, const std::string& number,
                const storage::pool_mark& mark, bool is_own) {
  if (is_own && came_along(w, folder, mark.data_dir)) return ok();
  if (storage::is_used_elsewhere(mark, w.data_dir))
    return fail(
        errc::refused,
        folder + " is the storage pool of another server on this host, with the data directory " +
            mark.data_dir + ". If that server no longer uses it, " + by_word(folder) +
            "; otherwise choose another source");
  // Who takes the place of a server, by a restore or a token, gets its pools.
  const bool is_successor = mark.cluster == w.cluster && mark.server == w.server;
  if (is_own || mark.number == number || is_successor) return ok();
  return fail(errc::refused, folder + " is the storage pool of the server \"" + mark.server +
                                 "\" (cluster " + mark.cluster +
                                 "). If that server no longer uses it, " + by_word(folder));
}

failure not_there(const std::string& folder) {
  return fail(errc::refused, folder +
                                 " does not contain the marker file of this storage pool: is its "
                                 "disk mounted? If the disk was replaced, " +
                                 by_word(folder));
}

/// It has none.
status may_begin(const pool_request& w, const std::string& folder, bool is_own) {
  const auto all = names_below(folder);
  const bool is_like_a_pool = std::any_of(all.begin(), all.end(), is_name_of_pool);
  if (w.has_mark && !(is_own && holds_known_files(folder))) return not_there(folder);
  if (w.before || w.was_made)
    return is_own || is_like_a_pool || !w.is_in_use ? ok() : status(not_there(folder));
  const bool is_a_pool =
      std::all_of(all.begin(), all.end(), is_name_of_pool) && holds_known_files(folder);
  if (all.empty() || is_own || is_a_pool) return ok();
  const bool is_device = w.value("source") != folder && !w.value("source").empty();
  return fail(errc::refused, "Source path \"" + w.value("source", folder) + "\" isn't empty" +
                                 (is_device ? "; set source.wipe=true to wipe it" : ""));
}

/// Returns whether this server discards a directory by itself once its instance or volume is gone.
bool is_discarded_automatically(const std::string& data_dir, const fs::path& directory) {
  // An incomplete move has no provenance yet, but the data directory links to its files.
  std::error_code failed;
  const auto link = fs::path(instances::containers_directory(data_dir)) / directory.filename();
  if (fs::equivalent(link, directory, failed) && instances::holds_nothing_own(directory))
    return true;
  const auto origin = storage::load_provenance(data_dir, directory);
  return origin && origin->moved_to.empty() &&
         storage::is_created_here(data_dir, directory, origin->creation_token);
}

/// Returns whether the directory was left by a test of the file system, or by a move into the pool
/// that cannot finish after the pool's deletion.
bool is_scratch_directory(const std::string& data_dir, const fs::path& directory) {
  return directory.filename() == ".probe" ||
         (directory.extension() == ".coming" && is_discarded_automatically(data_dir, directory));
}

/// Checks that no directory of an instance or volume is left in a deleted pool.
/// @errors errc::busy if this server discards all remaining directories by itself; errc::refused if
///     a directory may stay
status check_no_instances_or_volumes(const std::string& data_dir, const std::string& place) {
  status empty = ok();
  for (const char* kind : {"/containers", "/custom"}) {
    std::error_code failed;
    for (const auto& entry : fs::directory_iterator(place + kind, failed)) {
      const auto directory = entry.path().string();
      if (is_scratch_directory(data_dir, entry.path())) {
        MUSTER_TRY(instances::move_into(data_dir, place + "/trash", directory));
        continue;
      }
      if (!is_discarded_automatically(data_dir, directory))
        return fail(errc::refused,
                    "The storage pool was deleted, but cannot be cleaned up while it contains " +
                        directory + ". muster keeps trying; if that directory stays, move it away");
      empty = fail(errc::busy, "waiting until " + directory + " has been discarded");
    }
    if (failed && failed != std::errc::no_such_file_or_directory)
      return fail(errc::refused, "Failed to list " + place + kind + ": " + failed.message());
  }
  return empty;
}

/// Copies an unpacked image into the directory `parent`, which is on another file system.
status copy_unpacked_image(const fs::path& image, const fs::path& parent) {
  const auto unfinished = parent / ("." + image.filename().string());
  std::error_code failed;
  fs::remove_all(unfinished, failed);
  if (!failed) fs::create_directory(unfinished, failed);
  if (!failed) {
    MUSTER_TRY(box::run_into(box::copy_directory{image, unfinished}, std::chrono::minutes(2)));
    fs::rename(unfinished, parent / image.filename(), failed);
  }
  if (!failed) return storage::sync_directory(parent);
  return fail(errc::refused, "Failed to copy the unpacked image " + image.string() + " to " +
                                 parent.string() + ": " + failed.message());
}

/// Removes the unpacked images in `directory` from a deleted pool. The instances in the data
/// directory and in its trash outlive the pool, so their images are kept there. The maintenance of
/// instances later discards the images that none of them is based on.
status hand_over_images(const std::string& data_dir, const std::string& place,
                        const std::string& directory) {
  const auto pool = fs::path(place).filename().string();
  const auto kept = instances::kept_images_directory(data_dir + paths::trash);
  for (const auto& image : names_below(directory)) {
    const auto name = image.filename().string();
    if (!instances::is_unpacked_name(name)) continue;
    const storage::resource_lock alone(storage::lock_kind::unpacked_image,
                                       instances::unpacked_directory(data_dir, pool, name),
                                       storage::brief_lock_timeout);
    MUSTER_TRY(alone);
    if (!name.starts_with('.') && name != instances::no_image && !storage::volume_pool_at(place)) {
      const auto is_moved = instances::move_unpacked_image(image, kept);
      MUSTER_TRY(is_moved);
      if (!*is_moved && instances::keeps_instances_in_data_dir(data_dir, pool))
        MUSTER_TRY(copy_unpacked_image(image, kept));
    }
    std::error_code failed;
    fs::remove_all(image, failed);
    if (failed)
      return fail(errc::refused, "Failed to delete " + image.string() + ": " + failed.message());
  }
  return ok();
}

}  // namespace

std::string shares_with(const pool_request& w, const std::string& folder) {
  std::error_code failed;
  // A pool that hangs cannot have the same directory as a pool that answers.
  auto skipped = storage::hanging_pools(w.data_dir);
  if (skipped.contains(w.name)) skipped.clear();
  for (const auto& name : w.others)
    if (!skipped.contains(name) && fs::equivalent(pool_place(w.data_dir, name), folder, failed) &&
        !failed)
      return name;
  return {};
}

status claim_pool(const pool_request& w, const std::string& folder, bool is_own) {
  // Earlier versions made such pools: they go on.
  if (const auto other = w.before || w.was_made ? "" : shares_with(w, folder); !other.empty())
    return fail(errc::refused, folder + " is already used by the storage pool \"" + other + "\"");
  const auto number = storage::data_directory_id(w.data_dir);
  if (!number) return number.error();
  const auto mark = storage::load_pool_mark(folder);
  const bool is_given = storage::is_released(folder);
  auto may = is_given ? ok()
             : mark   ? may_keep(w, folder, *number, *mark, is_own)
                      : may_begin(w, folder, is_own);
  if (!may) return may;
  const storage::pool_mark own{*number, w.data_dir, w.cluster, w.server};
  return mark == own && !is_given ? ok() : storage::store_pool_mark(folder, own);
}

status check_no_strangers(const std::string& place) {
  if (!names_below(place + "/stages").empty())
    return fail(errc::busy,
                "A backup or an export still has temporary files in " + place + "/stages");
  for (const auto& path : names_below(place))
    if (!is_name_of_pool(path) && path.filename() != storage::pool_mark_name &&
        path.filename() != "stages")
      return fail(errc::refused, path.string() +
                                     " does not belong to the storage pool and would be deleted "
                                     "with its file system: move it away first");
  return ok();
}

bool is_apart(const std::string& place) {
  std::error_code failed;
  return fs::is_symlink(place, failed) || is_mount_point(place);
}

status empty_pool(const std::string& data_dir, const std::string& place) {
  std::error_code failed;
  if (auto empty = check_no_instances_or_volumes(data_dir, place); !empty) return empty;
  if (auto emptied = instances::empty_replicas(data_dir, place + "/replicas"); !emptied)
    return emptied;
  if (!storage::volume_pool_at(place)) instances::keep_trash(data_dir, place + "/trash");
  instances::empty_trash(place + "/trash");
  const auto kept = instances::kept_images_directory(place + "/trash");
  MUSTER_TRY(hand_over_images(data_dir, place, place + "/images"));
  MUSTER_TRY(hand_over_images(data_dir, place, kept));
  fs::remove(kept, failed);
  for (const char* folder : {"/containers", "/custom", "/images", "/replicas", "/trash"})
    fs::remove(place + folder, failed);  // unless somebody has put something there
  return ok();
}

bool is_mount_point(const std::string& place) { return storage::is_mounted_on(place); }

std::optional<storage::disk_space> space_of_pool(const std::string& data_dir,
                                                 const std::string& pool) {
  return storage::space_of(pool_place(data_dir, pool));
}

status unmount_when_idle(const std::function<status()>& unmount) {
  constexpr std::chrono::seconds busy_time_max(5);
  auto done = ok();
  const auto waited =
      storage::wait_until(std::chrono::steady_clock::now() + busy_time_max, "a busy storage pool",
                          storage::every(std::chrono::milliseconds(200)), [&] {
                            done = unmount();
                            return done.ok();
                          });
  return waited ? ok() : done;
}

}  // namespace muster::keeper
