#pragma once
#include <string>
#include <vector>

namespace muster::instances {

/// The current folder is an image that was just unpacked. Its files become further names of those
/// that are the same in other unpacked images: so layers that they have in common lie on the disk,
/// and in memory, once. Nobody writes to either. For a helper process.
void share_files_with(const std::vector<std::string>& others);

}  // namespace muster::instances
