#pragma once
#include <string>
#include <vector>

namespace muster::instances {

/// Deduplicates the newly unpacked image in the current directory: replaces its files by hard links
/// to identical files of the unpacked images in `others`. Common layers then occupy disk and memory
/// only once. That is safe because unpacked images are never modified. Runs in a helper process
/// (muster-box).
void share_files_with(const std::vector<std::string>& others);

}  // namespace muster::instances
