#include "actors/instances/drivers/image_users.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/kept_images.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::instances {

namespace {

/// Returns whether the instance in `directory`, or one of its snapshots, is based on the image.
bool is_based_on(const std::string& directory, const std::string& image) {
  const auto last = read_last_record(directory);
  const auto* i = last ? std::get_if<instance>(&last->row) : nullptr;
  return i != nullptr &&
         (i->image_fingerprint == image || std::ranges::any_of(last->kept, [&](const object& one) {
            return std::get<instance_snapshot>(one).was.image_fingerprint == image;
          }));
}

/// Returns the pools of this member. The data directory belongs to the pool `default`, even if that
/// pool was deleted.
std::vector<std::string> pools_and_default(const std::string& data_dir) {
  auto all = storage::own_pools(data_dir);
  if (!std::ranges::contains(all, "default")) all.emplace_back("default");
  return all;
}

bool has_instance_based_on(const std::string& data_dir, const std::string& pool,
                           const std::string& image) {
  auto places = pool == "default" ? own_containers(data_dir) : std::vector<std::string>{};
  places.push_back(paths::pool(data_dir, pool) + "/containers");
  std::error_code none;
  for (const auto& place : places)
    for (const auto& entry : std::filesystem::directory_iterator(place, none))
      if (!entry.is_symlink(none) && is_based_on(entry.path(), image)) return true;
  return false;
}

bool is_needed_in_pool(const std::string& data_dir, const std::string& pool,
                       const std::string& image, bool includes_trash) {
  if (has_instance_based_on(data_dir, pool, image)) return true;
  if (!includes_trash) return false;
  const auto is_user = [&](const thrown_away& one) {
    return one.pool == pool && is_based_on(one.path, image);
  };
  // An undelete may take an instance out of the trash after the first search.
  return std::ranges::any_of(look_into_trash(data_dir), is_user) ||
         has_instance_based_on(data_dir, pool, image);
}

void discard_if_unneeded(const std::string& data_dir, const std::string& pool,
                         const std::string& trash, const std::filesystem::path& kept) {
  const auto image = kept.filename().string();
  const auto place = unpacked_directory(data_dir, pool, image);
  const auto alone = storage::resource_lock::if_free(storage::lock_kind::unpacked_image, place);
  std::error_code none;
  if (!alone || image.starts_with('.') || !is_unpacked_name(image)) return;
  if (std::filesystem::exists(place, none) || !is_needed_in_pool(data_dir, pool, image, true))
    warn_on_error(move_into(data_dir, trash, kept), "Failed to discard an unused unpacked image");
}

}  // namespace

bool is_below_a_container(const std::string& data_dir, const std::string& image,
                          bool includes_trash) {
  if (!storage::hanging_pools(data_dir).empty()) return true;  // such a pool may hold a container
  if (is_base_of_a_replica(data_dir, image)) return true;      // it may be from before a rebuild
  return std::ranges::any_of(pools_and_default(data_dir), [&](const std::string& pool) {
    return is_needed_in_pool(data_dir, pool, image, includes_trash);
  });
}

void discard_unneeded_kept_images(const std::string& data_dir) {
  if (!storage::hanging_pools(data_dir).empty()) return;
  std::error_code none;
  for (const auto& pool : pools_and_default(data_dir))
    for (const auto& trash : trash_directories_of(data_dir, pool))
      for (const auto& kept :
           std::filesystem::directory_iterator(kept_images_directory(trash), none))
        discard_if_unneeded(data_dir, pool, trash, kept.path());
}

}  // namespace muster::instances
