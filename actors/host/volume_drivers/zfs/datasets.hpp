#pragma once
#include "storage/driver_pools/volume_driver.hpp"

/// Operations on one dataset or zvol.
namespace muster::zfs {

/// Creates a dataset, or a formatted zvol if the keys ask for that.
status create_dataset(const std::string& dataset, const string_map& config);
/// Returns the device of a zvol, or an empty text for a file system.
result<std::string> device_of(const std::string& dataset);
/// Makes a clone or copy mountable beside its origin.
status prepare_copy(const std::string& dataset);
/// Creates the snapshot `to`, with its dataset, as a full copy of the snapshot `from`.
status send_and_receive(const std::string& from, const std::string& to);

}  // namespace muster::zfs
