#pragma once
#include "storage/driver_pools/volume_driver.hpp"

namespace muster::zfs {

std::vector<config_key> volume_keys();
status check_volume(const string_map& config);
status configure_dataset(const std::string& dataset, const storage::mounted_volume& volume);
/// Returns whether the size of a volume includes its snapshots.
bool counts_snapshots(const string_map& config);

}  // namespace muster::zfs
