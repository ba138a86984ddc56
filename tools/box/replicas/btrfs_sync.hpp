#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/requests.hpp"

#include <string>
#include <vector>

/// Replicates instances on btrfs, and in the pools of volume drivers. Runs in helper processes. A
/// sync is one update of a replica. The parameter `store` is the instance's directory below
/// `replicas` in its pool, which exists on the owner and on each member with a replica. That
/// directory holds read-only subvolumes, which are named as in replicas_core.hpp. On a member with
/// a replica, the manifest file `round` lists the subvolumes that have arrived completely.
namespace muster::instances {

/// Begins an update of the replicas: takes read-only snapshots of the instance in `directory` and
/// of its volumes, and puts them in the directory `store`. `manifest` describes the update, and is
/// stored in the file `sent`.
/// @param is_running if true, the instance is frozen meanwhile, so that all snapshots are
/// consistent
status begin_sync(const std::string& store, const std::string& directory, bool is_running,
                  const std::string& manifest);
/// Writes an update of a replica to stdout, as changes since the newest state that both members
/// have, or as a full copy. `remote_parts` maps each subvolume that the replica member holds to the
/// UUID of the subvolume that it was originally sent from. `directory` is the instance's directory,
/// which tells the snapshot that the instance was restored from.
status send_sync(const box::send_sync& request);
/// Receives an update of the replica from stdin. Once the received data is completely on disk, it
/// becomes the replica, and the data of earlier updates is deleted.
/// @param received_ms the current time, by this member's clock
status receive_sync(const std::string& store, std::uint64_t received_ms);
/// Prepares a failover: places the replica's files, as of the update (sync) with this number, in
/// `directory`, as if another member had sent the instance. The replicated volumes become
/// directories named by `uuid_after_failover`, and are added to the cluster state later.
/// @errors errc::changed: a newer update has replaced the requested one
status open_sync(const std::string& store, const std::string& directory, std::uint64_t number);
status drop_parts(const box::drop_parts& request);

}  // namespace muster::instances
