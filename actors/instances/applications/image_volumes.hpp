#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/container_files.hpp"

#include <functional>

/// Implements Docker's volume semantics for the directories of an OCI image. Runs in the helper
/// process, while it holds the lock of a stopped container.
namespace muster::instances {

/// Fills each empty, writable storage volume of the container with the files that the image has at
/// the volume's mount path. The volume gets the owner and mode of that image directory.
status seed_volumes(const container& c, layout how);
/// Copies the directories that the old image declares as volumes into the new root file system of a
/// rebuilt instance. `w` is the request to the helper process: `w.command` lists the directories,
/// and the options `old_image` and `old_tree` locate the old root file system.
status copy_image_volumes(const helper_wish& w, layout how, const std::function<void()>& report);

}  // namespace muster::instances
