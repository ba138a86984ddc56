#pragma once
#include "storage/driver_pools/volume_driver.hpp"

#include <functional>

/// The file system of a volume that is a thin block device.
namespace muster::host {

/// The device takes space only for what is written, and grows on demand: see `grow_block_volumes`.
inline constexpr std::uint64_t initial_device_bytes = 256ULL << 30;

/// @param allocates_journal true lets the file system commit changes while its pool is full
status format_device(const std::string& device, const string_map& config,
                     bool allocates_journal = false);
/// Detects the file system on a device.
result<storage::mount_arguments> mount_arguments_of(const std::string& device);
/// Makes a clone mountable beside its origin.
status prepare_clone(const std::string& device);
/// Applies `block.mount_options`.
status remount_volume(const storage::mounted_volume& volume);
result<std::uint64_t> device_size(const std::string& device);
/// Doubles the size of the mounted file system.
/// @param enlarge gives the device that many bytes
status grow_file_system(const std::string& device, const std::string& mount_point,
                        const std::function<status(std::uint64_t)>& enlarge);

std::vector<config_key> block_volume_keys();
/// Checks that the options are valid for the volume's file system.
status check_block_volume(const string_map& config);

}  // namespace muster::host
