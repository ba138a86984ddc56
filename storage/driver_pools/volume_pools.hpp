#pragma once
#include "storage/driver_pools/volume_driver.hpp"

#include <optional>

namespace muster::storage {

/// The directory in a pool that holds the driver's bookkeeping.
inline constexpr const char* volume_pool_files = ".volumes";

/// Returns the pool of a volume driver that contains the existing file `path`.
std::optional<volume_pool> volume_pool_at(const std::string& path);
/// Writes the files by which `volume_pool_at` recognizes a mounted pool.
status register_volume_pool(const volume_pool& pool);
/// Returns the directory of the volumes that are being created or deleted.
std::string pending_directory(const volume_pool& pool);

/// The pool's own file system does not count the space of the volumes, so the pool's size is
/// stored.
status store_capacity(const volume_pool& pool, std::uint64_t bytes);
std::uint64_t capacity_of(const volume_pool& pool);

}  // namespace muster::storage
