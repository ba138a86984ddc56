#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::cephfs {

const storage::volume_driver& driver();

}  // namespace muster::cephfs
