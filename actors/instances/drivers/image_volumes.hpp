#pragma once
#include "actors/pools/volumes/volume_upkeep.hpp"

/// The images that are unpacked in a pool, which the API shows as volumes. A deleted image volume
/// is hidden at once, and keeps its files for as long as instances need them.
namespace muster::instances {

bool has_image_volume(const std::string& data_dir, const std::string& pool,
                      const std::string& image);
/// @param is_deleted false cancels the deletion, because a new instance uses the image
status mark_image_volume(const std::string& data_dir, const std::string& pool,
                         const std::string& image, bool is_deleted);
/// Moves the deleted image volumes, and the images of deleted pools, that nothing needs to the
/// trash.
void remove_deleted_image_volumes(const volumes::state_now& now, const std::string& data_dir);

}  // namespace muster::instances
