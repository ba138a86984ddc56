#pragma once
#include "storage/driver_pools/volume_driver.hpp"

#include <optional>

namespace muster::storage {

/// The directory in a pool that holds the driver's bookkeeping.
inline constexpr const char* volume_pool_files = ".volumes";

/// Returns the pool of a volume driver that contains the existing file `path`.
std::optional<volume_pool> volume_pool_at(const std::string& path);
/// Writes the files by which `volume_pool_at` recognizes a mounted pool.
status register_volume_pool(const volume_pool& pool, const string_map& config);
/// Returns the value of one of the driver's keys, as it was registered.
std::string pool_setting(const volume_pool& pool, const std::string& key);
/// Returns the directory of the volumes that are being created or deleted.
std::string pending_directory(const volume_pool& pool);

/// Like `volume_pool_at`, but only for a pool on shared storage.
std::optional<volume_pool> shared_pool_at(const std::string& path);

/// Measures the pool, and stores the result so that `stored_space` needs to start no program.
status update_stored_space(const volume_pool& pool);
pool_space stored_space(const volume_pool& pool);

/// Stores why a shared pool does not respond, or an empty text if it does.
status store_outage(const volume_pool& pool, const std::string& reason);
/// Returns that reason, so that callers fail at once instead of waiting for the storage.
std::string outage_of(const volume_pool& pool);

}  // namespace muster::storage
