#pragma once
#include "schemas/state_view.hpp"
#include "storage/instances/replicas_core.hpp"

/// Keeps a copy of the records of an instance or volume in the directory of its replica, so that
/// the replica stays usable after the cluster has lost those records.
namespace muster::instances {

struct replica_records {
  project in;
  object row;                  ///< the instance, or a volume that is kept without an instance
  std::vector<object> kept{};  ///< its snapshots, and an instance's volumes with their snapshots
};
/// Returns the records of the instance or volume from the cluster state.
replica_records replica_records_of(const state_view& s, const object& row);
/// Writes the file `records` in the replica's directory, unless the file is up to date.
status store_replica_records(const state_view& s, const object& row, const std::string& store);

/// Copies the records of a volume from the replica of an instance to the volume's own directory.
status copy_volume_records(const std::string& store, object_id volume_id, const std::string& kept);

/// A complete replica in a pool of this server.
struct stored_replica {
  std::string pool;
  std::string store;
  sync_manifest sync;
  /// The id of the instance; unset if the directory keeps a single volume.
  object_id instance_id;
  result<replica_records> records;
};
std::vector<stored_replica> find_stored_replicas(const std::string& data_dir,
                                                 const std::vector<std::string>& pools);

}  // namespace muster::instances
