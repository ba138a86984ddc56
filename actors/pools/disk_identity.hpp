#pragma once
#include <string>

namespace muster::keeper {

/// Returns a text that changes when one of the device names in a pool's source comes to mean
/// another disk. The text is comparable only within one boot.
/// @param source a path, or a layout such as "mirror=/dev/sdb,/dev/sdc"
std::string identify_disks(const std::string& source);

}  // namespace muster::keeper
