#pragma once
#include "storage/driver_volumes/anchors.hpp"
#include "storage/sizes/counted_folder.hpp"

/// Size limits and usage in the pools of volume drivers.
namespace muster::storage {

status limit_volume(const anchor& of, std::uint64_t bytes);
std::optional<counted_bytes> usage_of(const anchor& of);

}  // namespace muster::storage
