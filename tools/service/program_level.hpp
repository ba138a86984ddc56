#pragma once
#include <cstdint>

namespace muster::tools {

/// Returns the highest data format level that this program supports. This function is the only
/// difference between musterd and musterd-next, so all other code is compiled once.
std::uint32_t program_level();

}  // namespace muster::tools
