#pragma once
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

namespace muster::http {

/// Writes a JSON array of results, the failures first. Leaves out those beyond `count_max`.
void write_drills(json_writer& w, const state_view& s, std::vector<drill_result> all,
                  std::size_t count_max = SIZE_MAX);

/// Writes the number of results with each outcome, and the time of the last drill that was not
/// skipped, as fields.
void write_drill_totals(json_writer& w, const std::vector<drill_result>& all);

}  // namespace muster::http
