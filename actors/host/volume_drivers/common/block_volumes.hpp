#pragma once
#include "storage/driver_pools/volume_driver.hpp"

#include <functional>

/// The file system of a volume that is a thin block device.
namespace muster::host {

/// The device takes space only for what is written, and grows on demand: see `grow_block_volumes`.
inline constexpr std::uint64_t initial_device_bytes = 256ULL << 30;

/// @param allocates_journal true lets the file system commit changes while its pool is full
status format_device(const std::string& device, bool allocates_journal = false);
storage::mount_arguments mount_arguments_of(const std::string& device);
result<std::uint64_t> device_size(const std::string& device);
/// Doubles the size of the mounted file system.
/// @param enlarge gives the device that many bytes
status grow_file_system(const std::string& device,
                        const std::function<status(std::uint64_t)>& enlarge);

std::vector<config_key> block_volume_keys();

}  // namespace muster::host
