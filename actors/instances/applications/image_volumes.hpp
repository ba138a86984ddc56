#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/container_files.hpp"

#include <functional>

/// Gives the directories of an OCI image the meaning that volumes have in Docker. For the helper
/// process, while it holds the lock of a container that does not run.
namespace muster::instances {

/// Fills each empty, writable storage volume with what the image has at its path, and gives it the
/// owner and mode of that directory.
status seed_volumes(const container& c, layout how);
/// Copies the directories that the old image declares as volumes into the new files of a rebuild.
/// The command of the request names them; its options name the old image and tree.
status copy_image_volumes(const helper_wish& w, layout how, const std::function<void()>& report);

}  // namespace muster::instances
