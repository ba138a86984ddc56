#pragma once
#include "schemas/box/container.hpp"
#include "schemas/box/requests.hpp"
#include "storage/instances/container_files.hpp"

#include <functional>

/// Implements Docker's volume semantics for the directories of an OCI image. Runs in the helper
/// process, while it holds the lock of a stopped container.
namespace muster::instances {

/// Applies `initial.copy`. Also fills each empty, writable volume of an application container with
/// the files that the image has at the volume's mount path. The volume gets the owner and mode of
/// that image directory.
status seed_volumes(const container& c, layout how);
/// Copies the directories that the old image declares as volumes into the new root file system of a
/// rebuilt instance.
status copy_image_volumes(const box::renew_root& request, layout how,
                          const std::function<void()>& report);

}  // namespace muster::instances
