#include "storage/instances/kept_images.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <filesystem>

namespace muster::instances {

std::string kept_images_directory(const std::string& trash) { return trash + "/images"; }

std::vector<std::string> trash_directories_of(const std::string& data_dir,
                                              const std::string& pool) {
  std::vector all{paths::pool(data_dir, pool) + "/trash"};
  if (pool == "default") all.push_back(data_dir + paths::trash);
  return all;
}

result<bool> move_unpacked_image(const std::string& image_directory, const std::string& parent) {
  namespace fs = std::filesystem;
  const fs::path from = image_directory;
  const auto to = parent / from.filename();
  std::error_code failed;
  if (fs::exists(to, failed)) return true;
  if (const auto above = fs::path(parent).parent_path(); fs::create_directories(above, failed))
    fs::permissions(above, fs::perms::owner_all, failed);
  if (!failed) fs::create_directory(parent, failed);
  if (!failed) fs::rename(from, to, failed);
  if (failed == std::errc::cross_device_link) return false;
  if (failed)
    return fail(errc::refused, "Failed to move the unpacked image " + image_directory + " to " +
                                   parent + ": " + failed.message());
  MUSTER_TRY(storage::sync_directory(parent));
  MUSTER_TRY(storage::sync_directory(from.parent_path()));
  return true;
}

}  // namespace muster::instances
