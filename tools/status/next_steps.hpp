#pragma once
#include "schemas/json/json_reader.hpp"

#include <string>
#include <vector>

namespace muster::tools {

/// Returns what the operator should do about the problems in an overview, most urgent first. It
/// covers the problems whose own text names no remedy.
std::vector<std::string> next_steps(const json_object& overview);

}  // namespace muster::tools
