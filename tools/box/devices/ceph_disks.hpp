#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

/// Disks whose source is an RBD image or a CephFS directory outside the storage pools.
namespace muster::instances {

/// Mounts the source on `place`. `d.options` is CLUSTER,USER; an empty name stands for the default.
status mount_ceph_disk(const container& c, const disk& d, const std::string& place);
/// Unmaps the container's images that are no longer mounted.
/// @param has_stopped true waits for the container's mounts to disappear
void unmap_unused_images(const container& c, bool has_stopped);

}  // namespace muster::instances
