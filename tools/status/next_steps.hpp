#pragma once
#include "schemas/json/json_reader.hpp"

#include <string>
#include <vector>

namespace muster::tools {

/// Returns what the operator should do about the problems in a cluster overview, most urgent first.
/// Covers only the problems whose own message names no remedy.
std::vector<std::string> next_steps(const json_object& overview);

}  // namespace muster::tools
