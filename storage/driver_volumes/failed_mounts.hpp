#pragma once
#include "schemas/basic/result.hpp"

#include <set>
#include <string>

/// After an I/O error, ext4 and btrfs become read-only, and XFS shuts down. Only a new mount ends
/// that state.
namespace muster::storage {

/// Returns the failed root disks and custom volumes of a volume driver's pool, as
/// "containers/INSTANCE/TREE" and "custom/UUID". Sends no I/O to the volumes.
result<std::set<std::string>> failed_volumes_in(const std::string& pool_directory);
/// Unmounts a failed volume, and mounts it again. The volume of a shared pool stays unmounted,
/// because `attach_disk` must give it a new connection.
/// @param name an element of `failed_volumes_in`
status reset_failed_volume(const std::string& pool_directory, const std::string& name);

}  // namespace muster::storage
