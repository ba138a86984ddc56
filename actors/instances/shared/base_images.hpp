#pragma once
#include "actors/instances/drivers/instance_store.hpp"
#include "storage/driver_pools/volume_driver.hpp"

/// A container's root disk holds only its changes to its image. A shared pool therefore keeps an
/// archive of each such image, which a new owner can unpack even if the image was deleted.
namespace muster::instances {

/// Stores the container's unpacked image in the pool, unless the pool has it.
status store_base_image(instance_store& store, const storage::volume_pool& pool,
                        const container& c);
/// Unpacks the image from the pool, unless this member has it.
status load_base_image(instance_store& store, const storage::volume_pool& pool, const container& c);

}  // namespace muster::instances
