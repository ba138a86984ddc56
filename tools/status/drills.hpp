#pragma once
#include "schemas/json/json_reader.hpp"

namespace muster::tools {

/// Formats the field `drills` of a response; empty if it has no results.
std::string drill_table(const json_object& response);
/// Returns the line of `muster status` about drills; empty if there are no results.
std::string drills_line(const json_object& overview);

}  // namespace muster::tools
