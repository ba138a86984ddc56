#pragma once
#include "schemas/box/requests.hpp"
#include "storage/instances/replicas_core.hpp"

/// Transfers a replica sync between two pools of a volume driver. A sync consists of the manifest,
/// one header line for each stream, and the driver's streams. The line is NAME STATE BASE TOKEN,
/// with "-" for an empty field.
namespace muster::instances {

/// Writes a sync to stdout.
status send_checkpoints(const box::send_sync& request, sync_manifest manifest);
/// Reads the rest of a sync from stdin, after its manifest. The data of a failed sync is kept until
/// the next sync.
status receive_checkpoints(const std::string& store, const sync_manifest& manifest);

}  // namespace muster::instances
