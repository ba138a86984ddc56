#pragma once
#include "storage/instances/container_files.hpp"

/// Puts instance files in place that come from another member, a backup or a vault.
namespace muster::instances {

/// The subdirectory of a refreshed instance that holds copies of its files while the source
/// prepares the transfer. The differences are later applied to these copies.
inline constexpr const char* offered_name = "arrived.offered";

/// Returns a failure to create `what`, with the text of errno.
failure creation_failure(const std::string& what);
/// Returns the data directory that contains an instance's directory.
std::string data_dir_above(const std::string& directory);

/// Creates a directory, unless it exists, that receives a root file system as `rootfs`.
status begin_staging(const std::string& directory, unsigned owner);
/// Turns that root file system into the tree `to`, and deletes the rest of the directory.
status settle_root(const std::string& directory, const std::string& to);
/// Puts the trees that have arrived for the instance into use. Idempotent.
status install_arrived_trees(const container& c);

}  // namespace muster::instances
