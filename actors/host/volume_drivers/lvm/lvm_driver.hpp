#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::lvm {

const storage::volume_driver& driver();

}  // namespace muster::lvm
