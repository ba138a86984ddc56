#pragma once
#include <cstdint>

namespace muster::tools {

/// Returns the highest data format level that this program supports. musterd-next, a test build
/// that claims one level more, differs from musterd only in this function, so all other code is
/// compiled once.
std::uint32_t program_level();

}  // namespace muster::tools
