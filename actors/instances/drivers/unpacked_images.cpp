#include "actors/host/process/box_client.hpp"
#include "actors/instances/drivers/directory_store.hpp"
#include "actors/instances/drivers/image_users.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"
#include "storage/instances/kept_images.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/threads/resource_lock.hpp"

#include <filesystem>
#include <fstream>
#include <sys/stat.h>
#include <unistd.h>

/// Pools of this member, and the images that lie unpacked there.
namespace muster::instances {

namespace {

using namespace std::chrono_literals;
constexpr auto unpack_time_max = 10min;
constexpr auto copy_silence_max = 2min;

std::vector<std::string> names_in(const std::string& folder) {
  std::vector<std::string> all;
  std::error_code failed;
  std::filesystem::directory_iterator at(folder, failed);
  for (; !failed && at != std::filesystem::directory_iterator(); at.increment(failed))
    all.push_back(at->path().filename().string());
  return all;
}

/// What an instance without an image is laid over.
status make_empty(const std::string& folder) {
  if (::mkdir((folder + "/rootfs").c_str(), 0755) != 0)
    return fail(errc::refused, "cannot create " + folder + "/rootfs");
  return storage::sync_directory(folder);
}

/// Returns the directory in which the trash keeps an image for a pool; empty if there is none.
std::string find_kept_image(const std::string& data_dir, const std::string& pool,
                            const std::string& image) {
  for (const auto& trash : trash_directories_of(data_dir, pool))
    if (auto kept = kept_images_directory(trash) + "/" + image; ::access(kept.c_str(), F_OK) == 0)
      return kept;
  return {};
}

}  // namespace

status directory_store::unpack(const std::string& pool, const container& c) {
  return make_unpacked(pool, c.image, [&](const std::string& into) -> status {
    auto unpacked = unpack_into(into, c);  // checks the file before it writes anything
    if (unpacked || !replace_damaged_image || c.image == no_image) return unpacked;
    // The leader may remove a surplus copy of an image file at any time.
    if (storage::has_image(data_dir_, c.image) && !storage::reports_damage(unpacked.error()))
      return unpacked;
    if (auto replaced = replace_damaged_image(c.image); !replaced)
      return fail(unpacked.error().code, unpacked.error().detail + ". " + replaced.error().detail);
    return unpack_into(into, c);
  });
}

/// @param fill makes what lies there; never half under its name
status directory_store::make_unpacked(const std::string& pool, const std::string& image,
                                      const std::function<status(const std::string&)>& fill) {
  const auto place = unpacked_directory(data_dir_, pool, image);
  const storage::resource_lock one_at_a_time(storage::lock_kind::unpacked_image, place,
                                             limits::order_time_max);
  MUSTER_TRY(one_at_a_time);
  if (::access(place.c_str(), F_OK) == 0) return ok();
  const auto kept = find_kept_image(data_dir_, pool, image);
  if (!kept.empty()) {
    const auto is_moved = move_unpacked_image(kept, std::filesystem::path(place).parent_path());
    if (!is_moved || *is_moved) return is_moved ? ok() : is_moved.error();
  }
  const auto unfinished = unpacked_directory(data_dir_, pool, "." + image);
  std::error_code failed;
  std::filesystem::remove_all(unfinished, failed);
  std::filesystem::create_directories(unfinished, failed);
  auto done =
      failed ? status(fail(errc::refused, "cannot create " + unfinished + ": " + failed.message()))
      : kept.empty() ? fill(unfinished)
                     : box::run_into(box::copy_directory{kept, unfinished}, copy_silence_max);
  if (done && ::access((unfinished + "/rootfs").c_str(), F_OK) != 0)
    done = fail(errc::refused, "the image contains no rootfs directory");
  if (done) {
    std::filesystem::rename(unfinished, place, failed);
    if (!failed) return storage::sync_directory(std::filesystem::path(place).parent_path());
    done = fail(errc::refused, "cannot create " + place + ": " + failed.message());
  }
  std::filesystem::remove_all(unfinished, failed);
  return done;
}

/// It is whole and on the disk when this succeeds.
status directory_store::unpack_into(const std::string& unfinished, const container& c) const {
  if (c.image == no_image) return make_empty(unfinished);
  box::unpack_image request{storage::image_path(data_dir_, c.image), unfinished, c.image,
                            c.image_root_at};
  for (const auto& other : c.related_images) request.related.push_back("../" + other);
  int exit_code = 0;
  auto unpacked = box::run(request, unpack_time_max, -1, &exit_code);
  return exit_code == 0
             ? unpacked
             : fail(errc::refused, "Failed to unpack the image: " + unpacked.error().detail);
}

/// The image may have been deleted since: what is unpacked will do.
status directory_store::provide_unpacked_image(const container& c, object_id from) {
  if (auto in_place = check_pool(c.pool); !in_place || c.is_machine()) return in_place;
  const auto there = unpacked_directory(data_dir_, pool_of(data_dir_, from), c.image);
  if (::access(there.c_str(), F_OK) != 0) return unpack(c.pool, c);
  return make_unpacked(c.pool, c.image, [&](const std::string& into) {
    return box::run_into(box::copy_directory{there, into}, copy_silence_max);
  });
}

void directory_store::set_pool_status(const std::string& pool, const status& in_place,
                                      bool is_mounted) {
  if (in_place) {
    const auto place = paths::pool(data_dir_, pool);
    std::error_code ignored;
    std::filesystem::create_directory(place + "/containers", ignored);  // seen before one is there
    storage::close_pool(place);
    remove_unfinished(pool);
  }
  const bool has_mark = in_place && storage::load_pool_mark(paths::pool(data_dir_, pool));
  pools_.put(pool, {in_place ? std::string{} : in_place.error().detail, is_mounted, has_mark});
}

status directory_store::check_pool(const std::string& pool) {
  const auto known = pools_.find(pool);
  if (!known) return ok();
  auto why = known->why;
  const auto above = data_dir_ + paths::pools;
  struct stat here{};
  struct stat over{};
  if (why.empty() && known->is_mounted &&
      (::stat((above + "/" + pool).c_str(), &here) != 0 || ::stat(above.c_str(), &over) != 0 ||
       here.st_dev == over.st_dev))
    why = "nothing is mounted on " + above + "/" + pool;
  if (why.empty() && known->has_mark && !storage::load_pool_mark(above + "/" + pool))
    why = "the pool's disk is not mounted any more";
  if (why.empty()) why = storage::outage_of({nullptr, above + "/" + pool, {}});
  if (why.empty()) return ok();
  return fail(errc::unavailable,
              "the storage pool \"" + pool + "\" is unavailable on this member: " + why);
}

/// What lies in those of others is theirs.
std::vector<std::string> directory_store::pools_here() const {
  return storage::own_pools(data_dir_);
}

std::vector<std::string> directory_store::unpacked() const {
  std::vector<std::string> all;
  for (const auto& pool : pools_here())
    for (const auto& name : names_in(paths::pool(data_dir_, pool) + "/images"))
      if (storage::is_fingerprint(name) &&  // what else lies there is not ours
          !storage::predates_lineage(data_dir_, unpacked_directory(data_dir_, pool, name)))
        all.push_back(name);
  return all;
}

void directory_store::remove_unpacked(const std::string& image, bool for_good,
                                      const std::function<bool()>& is_free) {
  if (is_below_a_container(data_dir_, image)) return;
  for (const auto& pool : pools_here()) {
    const auto place = unpacked_directory(data_dir_, pool, image);
    const auto one_at_a_time =
        storage::resource_lock::if_free(storage::lock_kind::unpacked_image, place);
    std::error_code failed;
    if (!one_at_a_time || !std::filesystem::exists(place, failed) || !is_free()) continue;
    if (!for_good) {
      (void)move_to_pool_trash(data_dir_, pool, place).ok();
      continue;
    }
    const auto unfinished = unpacked_directory(data_dir_, pool, "." + image);
    std::filesystem::remove_all(unfinished, failed);
    std::filesystem::rename(place, unfinished, failed);  // never half under its name
    if (!failed) std::filesystem::remove_all(unfinished, failed);
  }
}

/// Of an unpack or a removal that was cut short.
void directory_store::remove_unfinished(const std::string& pool) {
  const auto folder = paths::pool(data_dir_, pool) + "/images";
  for (const auto& name : names_in(folder)) {
    if (!name.starts_with(".") || !storage::is_fingerprint(name.substr(1))) continue;
    const auto one_at_a_time = storage::resource_lock::if_free(
        storage::lock_kind::unpacked_image, unpacked_directory(data_dir_, pool, name.substr(1)));
    if (!one_at_a_time) continue;  // the holder removes or completes it
    std::error_code ignored;
    std::filesystem::remove_all(folder + "/" + name, ignored);
  }
}

}  // namespace muster::instances
