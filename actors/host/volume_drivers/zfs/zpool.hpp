#pragma once
#include "storage/driver_pools/volume_driver.hpp"

/// The zpool and the datasets that hold a storage pool. muster changes nothing in a dataset of the
/// operator, apart from adding the child `muster`.
namespace muster::zfs {

bool is_dataset_name(std::string_view name);

struct vdev {
  std::string type;  ///< empty for a stripe
  std::vector<std::string> devices;
};
/// Parses a source of the form [TYPE=]DEVICE[,DEVICE...].
std::optional<vdev> parse_vdev(std::string_view source);
/// Unmounts the pool with its volumes, and exports its zpool.
status export_zpool(const storage::volume_pool& pool);

/// Returns the dataset that holds everything but the volumes.
inline std::string metadata_of(const std::string& location) { return location + "/metadata"; }

result<storage::opened_pool> open_pool(const storage::pool_source& source);
status check_source(const storage::pool_source& source);
status destroy_pool(const storage::pool_source& source);
result<std::string> find_damage(const storage::pool_source& source);
bool is_suspended(const storage::pool_source& source);
/// Keeps some space reserved for the metadata, so that volumes can be deleted from a full pool.
/// Returns the pool's size.
result<std::uint64_t> reserve_metadata_space(const std::string& location);

}  // namespace muster::zfs
