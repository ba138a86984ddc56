#pragma once
#include <string>
#include <vector>

namespace muster::instances {

/// Replaces files of the newly unpacked image in the current directory by hard links to identical
/// files of other unpacked images. Common layers then occupy disk and memory only once. Unpacked
/// images are never modified. Runs in a helper process (muster-box).
void share_files_with(const std::vector<std::string>& others);

}  // namespace muster::instances
