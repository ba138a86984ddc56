#pragma once
#include <string>

/// Finds the instances on this member's disks that are based on an unpacked image. An instance
/// counts whether or not the cluster has its record.
namespace muster::instances {

/// Returns whether an instance, a snapshot or a replica on this member is based on the image.
/// @param includes_trash deleted instances count too
bool is_below_a_container(const std::string& data_dir, const std::string& image,
                          bool includes_trash = true);
/// Moves the kept images (storage/instances/kept_images.hpp) that no instance of their pool needs
/// to the ordinary trash.
void discard_unneeded_kept_images(const std::string& data_dir);

}  // namespace muster::instances
