#pragma once
#include "schemas/box/requests.hpp"
#include "storage/instances/replicas_core.hpp"

/// Produces the data of a replica sync on btrfs.
namespace muster::instances {

/// Writes the manifest, and then the subvolumes that the replica member lacks, to the pipe `to`.
status write_btrfs_stream(const box::send_sync& request, sync_manifest manifest, int to);

}  // namespace muster::instances
