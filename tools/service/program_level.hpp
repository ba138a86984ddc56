#pragma once
#include <cstdint>

namespace muster::tools {

/// Returns the highest level that this program supports. It is all that differs between musterd and
/// musterd-next, so everything else is compiled once.
std::uint32_t program_level();

}  // namespace muster::tools
