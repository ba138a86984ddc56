#pragma once
#include <string>
#include <vector>

namespace muster::host {

/// Returns the architectures that this host's kernel and processor run, the native one first.
std::vector<std::string> supported_architectures();

}  // namespace muster::host
