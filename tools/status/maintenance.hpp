#pragma once
#include "schemas/json/json_reader.hpp"

namespace muster::tools {

/// Returns the progress of a maintenance plan in one line.
std::string plan_sentence(const json_object& plan);
/// Returns the whole plan, with what the operator can do next.
std::string plan_screen(const json_object& plan);

}  // namespace muster::tools
