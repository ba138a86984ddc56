#pragma once
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

namespace muster::http {

/// Writes the fields with the plan's progress. Its commands and their output, which may hold
/// secrets, are not among them.
void write_plan_progress(json_writer& w, const state_view& s, const maintenance_plan& plan);

}  // namespace muster::http
