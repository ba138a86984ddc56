#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::host {

/// Returns all volume drivers. Each driver has a directory here.
std::span<const storage::volume_driver* const> volume_drivers();

}  // namespace muster::host
