#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::zfs {

std::vector<config_key> volume_keys();
/// @param size a value of `zfs.blocksize`; if it is empty, the dataset inherits its record size
status set_record_size(const std::string& dataset, const std::string& size);

}  // namespace muster::zfs
