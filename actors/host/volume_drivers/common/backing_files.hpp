#pragma once
#include "storage/driver_pools/volume_driver.hpp"

/// The loop files and block devices on which drivers create pools.
namespace muster::host {

/// Creates or enlarges a sparse file.
status resize_loop_file(const std::string& path, std::uint64_t bytes);
/// Removes the file so that a power cut cannot bring it back.
status remove_loop_file(const std::string& path);
/// Returns the configured size, or else that of the existing file, or else a fifth of the free
/// space within bounds.
std::string loop_file_size(const storage::pool_source& source);
status check_device_exists(const std::string& path);
/// Returns whether a file has any data, or a device has a partition table or a known signature.
result<bool> holds_data(const std::string& path, bool is_file);

}  // namespace muster::host
