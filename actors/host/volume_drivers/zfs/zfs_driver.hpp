#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::zfs {

const storage::volume_driver& driver();

}  // namespace muster::zfs
