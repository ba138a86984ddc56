#pragma once
#include "actors/instances/drivers/instance_file_access.hpp"
#include "actors/instances/drivers/instance_images.hpp"
#include "actors/instances/drivers/root_disk_storage.hpp"
#include "actors/instances/drivers/root_disk_transfer.hpp"

namespace muster::instances {

/// Combines the four interfaces to the files of this member's instances. Code that needs only one
/// of them should take that interface. Calls block; only one may run at a time for each instance.
/// Thread-safe.
// NOLINTNEXTLINE(misc-multiple-inheritance): `instance_images` has a callback as its only field
class instance_store : public root_disk_storage,
                       public root_disk_transfer,
                       public instance_images,
                       public instance_file_access {};

}  // namespace muster::instances
