#pragma once
#include "schemas/json/json_reader.hpp"

/// Shows the problems of the cluster overview in `muster status`.
namespace muster::tools {

/// Returns the distinct steps of the problems that make the cluster degraded.
std::vector<std::string> next_steps(const json_object& overview);
/// Returns one line for each problem that does not make the cluster degraded.
std::string other_problems(const json_object& overview);

}  // namespace muster::tools
