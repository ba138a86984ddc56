#pragma once
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

namespace muster::http {

/// Writes a JSON array of results, the failures first. Leaves out those beyond `count_max`.
void write_drills(json_writer& w, const state_view& s, std::vector<drill_result> all,
                  std::size_t count_max = SIZE_MAX);

}  // namespace muster::http
