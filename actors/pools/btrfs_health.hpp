#pragma once
#include "schemas/basic/result.hpp"

namespace muster::keeper {

/// Returns what is wrong with the disks of the btrfs that holds `directory`, or an empty text.
result<std::string> find_btrfs_damage(const std::string& directory);

}  // namespace muster::keeper
