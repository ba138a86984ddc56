#include "actors/instances/lost/lost.hpp"
#include "actors/instances/lxc/lxc_driver.hpp"
#include "actors/instances/trash.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"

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

}  // namespace

/// One at a time for each tree; others do not wait for it.
std::shared_ptr<std::mutex> lxc_driver::lock_of(const std::string& tree) {
  const std::lock_guard guard(lock_);
  auto& known = tree_locks_[tree];
  if (!known) known = std::make_shared<std::mutex>();
  return known;
}

status lxc_driver::unpack(const std::string& pool, const container& c) {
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
status lxc_driver::make_unpacked(const std::string& pool, const std::string& image,
                                 const std::function<status(const std::string&)>& fill) {
  const auto place = unpacked_directory(data_dir_, pool, image);
  const auto mine = lock_of(place);
  const std::lock_guard one_at_a_time(*mine);
  if (::access(place.c_str(), F_OK) == 0) return ok();
  const auto unfinished = unpacked_directory(data_dir_, pool, "." + image);
  std::error_code failed;
  std::filesystem::remove_all(unfinished, failed);
  std::filesystem::create_directories(unfinished, failed);
  auto done =
      failed ? status(fail(errc::refused, "cannot create " + unfinished + ": " + failed.message()))
             : fill(unfinished);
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
status lxc_driver::unpack_into(const std::string& unfinished, const container& c) const {
  if (c.image == no_image) return make_empty(unfinished);
  std::vector<std::string> words{"unpack", storage::image_path(data_dir_, c.image), unfinished,
                                 c.image, std::to_string(c.image_root_at)};
  for (const auto& other : c.related_images) words.push_back("../" + other);
  auto ended = run_box(words, unpack_time_max);
  if (!ended) return ended.error();
  return ended->code == 0
             ? ok()
             : status(fail(errc::refused, "Failed to unpack the image: " + ended->text));
}

/// The image may have been deleted since: what is unpacked will do.
status lxc_driver::provide_unpacked_image(const container& c, object_id from) {
  if (auto in_place = check_pool(c.pool); !in_place) return in_place;
  const auto there = unpacked_directory(data_dir_, pool_of(data_dir_, from), c.image);
  if (::access(there.c_str(), F_OK) != 0) return unpack(c.pool, c);
  return make_unpacked(c.pool, c.image, [&](const std::string& into) {
    return ended_well(run_box_into({"copy-folder", there, into}, copy_silence_max, {},
                                   [](std::string_view) { return ok(); }));
  });
}

void lxc_driver::set_pool_status(const std::string& pool, const status& in_place, bool is_mounted) {
  if (in_place) {
    const auto place = data_dir_ + "/storage-pools/" + pool;
    std::error_code ignored;
    std::filesystem::create_directory(place + "/containers", ignored);  // seen before one is there
    storage::close_pool(place);
    remove_unfinished(pool);
  }
  const bool has_mark = in_place && storage::load_pool_mark(data_dir_ + "/storage-pools/" + pool);
  const std::lock_guard guard(lock_);
  pools_[pool] = {in_place ? std::string{} : in_place.error().detail, is_mounted, has_mark};
}

status lxc_driver::check_pool(const std::string& pool) {
  const std::lock_guard guard(lock_);
  const auto known = pools_.find(pool);
  if (known == pools_.end()) return ok();
  auto why = known->second.why;
  const auto above = data_dir_ + "/storage-pools";
  struct stat here{};
  struct stat over{};
  if (why.empty() && known->second.is_mounted &&
      (::stat((above + "/" + pool).c_str(), &here) != 0 || ::stat(above.c_str(), &over) != 0 ||
       here.st_dev == over.st_dev))
    why = "nothing is mounted on " + above + "/" + pool;
  if (why.empty() && known->second.has_mark && !storage::load_pool_mark(above + "/" + pool))
    why = "the pool's disk is not mounted any more";
  if (why.empty()) return ok();
  return fail(errc::unavailable,
              "the storage pool \"" + pool + "\" is unavailable on this member: " + why);
}

/// What lies in those of others is theirs.
std::vector<std::string> lxc_driver::pools_here() const { return storage::own_pools(data_dir_); }

std::vector<std::string> lxc_driver::unpacked() const {
  std::vector<std::string> all;
  for (const auto& pool : pools_here())
    for (const auto& name : names_in(data_dir_ + "/storage-pools/" + pool + "/images"))
      if (storage::is_fingerprint(name) &&  // what else lies there is not ours
          !storage::predates_lineage(data_dir_, unpacked_directory(data_dir_, pool, name)))
        all.push_back(name);
  return all;
}

void lxc_driver::remove_unpacked(const std::string& image, bool for_good,
                                 const std::function<bool()>& is_free) {
  if (is_below_a_container(data_dir_, image)) return;
  for (const auto& pool : pools_here()) {
    const auto place = unpacked_directory(data_dir_, pool, image);
    const auto mine = lock_of(place);
    const std::unique_lock one_at_a_time(*mine, std::try_to_lock);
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
void lxc_driver::remove_unfinished(const std::string& pool) {
  const auto folder = data_dir_ + "/storage-pools/" + pool + "/images";
  for (const auto& name : names_in(folder)) {
    if (!name.starts_with(".") || !storage::is_fingerprint(name.substr(1))) continue;
    const auto mine = lock_of(unpacked_directory(data_dir_, pool, name.substr(1)));
    const std::lock_guard one_at_a_time(*mine);
    std::error_code ignored;
    std::filesystem::remove_all(folder + "/" + name, ignored);
  }
}

}  // namespace muster::instances
