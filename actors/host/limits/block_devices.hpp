#pragma once
#include <string>
#include <vector>

namespace muster::instances {

/// Returns the device numbers of the disks behind a path, such as "254:0". Some file systems, such
/// as ZFS and tmpfs, have none.
std::vector<std::string> block_devices_of(const std::string& path);

}  // namespace muster::instances
