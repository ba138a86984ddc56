#include "actors/instances/drivers/image_volumes.hpp"

#include "actors/instances/drivers/image_users.hpp"
#include "actors/state/references/reference_table.hpp"
#include "storage/data_layout.hpp"
#include "storage/images/image_files.hpp"
#include "storage/instances/kept_images.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/resource_lock.hpp"

#include <filesystem>

namespace muster::instances {

namespace {

/// Returns the directory with an empty subdirectory for each deleted image volume.
std::string deletion_marks(const std::string& data_dir, const std::string& pool) {
  return unpacked_directory(data_dir, pool, "deleted");
}

/// Moves an unpacked image to its pool's trash. The image does not expire there while deleted
/// instances are based on it.
status discard_image_volume(const std::string& data_dir, const std::string& pool,
                            const std::string& image) {
  const auto place = unpacked_directory(data_dir, pool, image);
  std::error_code none;
  if (std::filesystem::exists(place, none) && is_below_a_container(data_dir, image)) {
    const auto trash = trash_directories_of(data_dir, pool).front();
    MUSTER_TRY(move_unpacked_image(place, kept_images_directory(trash)));
  }
  return move_to_pool_trash(data_dir, pool, place);
}

}  // namespace

bool has_image_volume(const std::string& data_dir, const std::string& pool,
                      const std::string& image) {
  std::error_code failed;
  return std::filesystem::exists(unpacked_directory(data_dir, pool, image), failed) &&
         !std::filesystem::exists(deletion_marks(data_dir, pool) + "/" + image, failed);
}

status mark_image_volume(const std::string& data_dir, const std::string& pool,
                         const std::string& image, bool is_deleted) {
  const auto marks = deletion_marks(data_dir, pool);
  std::error_code failed;
  std::error_code not_empty;
  if (is_deleted)
    std::filesystem::create_directories(marks + "/" + image, failed);
  else if (std::filesystem::remove(marks + "/" + image, failed))
    std::filesystem::remove(marks, not_empty);
  return failed ? fail(errc::refused, "Failed to update " + marks + ": " + failed.message()) : ok();
}

void remove_deleted_image_volumes(const volumes::state_now& now, const std::string& data_dir) {
  std::error_code failed;
  for (const auto& pool : storage::own_pools(data_dir))
    for (const auto& mark :
         std::filesystem::directory_iterator(deletion_marks(data_dir, pool), failed)) {
      const auto image = mark.path().filename().string();
      const auto place = unpacked_directory(data_dir, pool, image);
      const auto alone = storage::resource_lock::if_free(storage::lock_kind::unpacked_image, place);
      const auto s = now();
      if (!storage::is_fingerprint(image) || !alone || !s || state::is_image_pinned(*s, image) ||
          is_below_a_container(data_dir, image, false))
        continue;
      // After a failure, the next maintenance tries again.
      if (discard_image_volume(data_dir, pool, image))
        ignore_error(mark_image_volume(data_dir, pool, image, false),
                     "the next maintenance tries again");
    }
  discard_unneeded_kept_images(data_dir);
}

}  // namespace muster::instances
