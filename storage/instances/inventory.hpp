#pragma once
#include "storage/instances/container_files.hpp"
#include "storage/instances/replica_records.hpp"

#include <functional>

/// Lists what a server has on its disks, from the files alone. `muster reset`, `muster recover`,
/// `muster restore` and `incus admin recover` use this inventory.
namespace muster::instances {

/// The contents of the file `record` in the directory of an instance or volume.
struct last_record {
  project in;
  object row;                  ///< an instance or a volume
  std::vector<object> kept{};  ///< its snapshots
  std::vector<backup> backups{};
};
/// @errors errc::not_found, errc::corrupt
result<last_record> read_last_record(const std::string& folder);

/// The directory of an instance or volume, with its last record.
struct lost_one {
  std::string pool;
  std::string folder;
  container_identity who;
  last_record was;
};

/// Calls `visit` with each directory that holds instances or volumes, its pool and their table.
void each_storage_directory(
    const std::string& data_dir, const std::vector<std::string>& pools,
    const std::function<void(const std::string&, const std::string&, table)>& visit);
/// Tells from a directory and its identity that its record need not be read.
using directory_filter = std::function<bool(const std::string&, const container_identity&, table)>;
/// Finds the instances and volumes in the pools, and those that a reset has set aside.
std::vector<lost_one> find_stored_objects(const std::string& data_dir,
                                          const std::vector<std::string>& pools,
                                          const directory_filter& is_skipped = {});

struct inventory_item {
  std::string pool;
  std::string title;  ///< such as: instance default/db
};
/// Names all instances, volumes and complete replicas in the pools of this server.
std::vector<inventory_item> take_inventory(const std::string& data_dir);
/// Returns the title of an instance or volume in an inventory.
std::string inventory_title(const project& in, const object& row);

}  // namespace muster::instances
