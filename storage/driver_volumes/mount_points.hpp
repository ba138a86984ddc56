#pragma once
#include "schemas/basic/result.hpp"
#include "storage/driver_pools/volume_driver.hpp"

#include <string>
#include <vector>

namespace muster::storage {

/// Returns the mount points at or below a directory, in the order in which they were mounted.
std::vector<std::string> mount_points_below(const std::string& directory);
/// Returns the source of the topmost mount on a directory, or an empty text.
std::string source_mounted_on(const std::string& directory);
/// Returns the options of the topmost mount on a directory, or an empty text.
std::string mount_options_of(const std::string& directory);
/// Returns ext4, xfs or btrfs for a path in such a file system, and otherwise an empty text.
std::string block_file_system_of(const std::string& path);
/// Returns whether a directory is on another file system than its parent.
bool is_mounted_on(const std::string& directory);
/// Opens a directory itself, even if a mount covers it. Returns -1 and sets errno on failure.
int open_beneath_mount(const std::string& directory);

/// Moves this process into a new mount namespace, and remembers the current namespace for
/// `mount_for_all`. Returns false and sets errno on failure.
/// @param propagation MS_PRIVATE or MS_SLAVE
bool unshare_mounts(unsigned long propagation);
/// Mounts a file system for this process, and in the namespace that `unshare_mounts` has left.
status mount_for_all(const mount_arguments& what, const std::string& directory);

/// Like rename(2), but the mounts on `from` move along.
int rename_mount_point(const std::string& from, const std::string& to);
/// Like rmdir(2), but detaches the mounts on the directory in every mount namespace.
int remove_mount_point(const std::string& directory);

}  // namespace muster::storage
