#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::ceph {

const storage::volume_driver& driver();

}  // namespace muster::ceph
