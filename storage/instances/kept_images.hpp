#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// Unpacked images that have lost their place in a pool, because the pool or the image volume was
/// deleted. Deleted instances may still be based on such an image, so it is kept in `images/` of a
/// trash directory, where nothing expires.
namespace muster::instances {

/// Returns the directory of the kept images in a trash directory.
std::string kept_images_directory(const std::string& trash);
/// Returns the trash directories that may keep images for the instances of a pool. The trash of the
/// data directory belongs to the pool `default`.
std::vector<std::string> trash_directories_of(const std::string& data_dir, const std::string& pool);
/// Renames an unpacked image durably into the directory `parent`, unless `parent` has that image.
/// Returns false, and changes nothing, if `parent` is on another file system.
result<bool> move_unpacked_image(const std::string& image_directory, const std::string& parent);

}  // namespace muster::instances
