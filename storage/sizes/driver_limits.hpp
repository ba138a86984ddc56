#pragma once
#include "storage/driver_volumes/anchors.hpp"
#include "storage/sizes/counted_folder.hpp"

/// Size limits and usage in the pools of volume drivers.
namespace muster::storage {

status limit_volume(const anchor& of, std::uint64_t bytes);
std::optional<counted_bytes> usage_of(const anchor& of);

/// Prepares a new, empty volume for `limit_volume`.
status prepare_limits(const anchor& of);
/// Grows each block volume that is smaller than its limit, or that has no limit and is half full.
status grow_block_volumes(const volume_pool& pool);

}  // namespace muster::storage
