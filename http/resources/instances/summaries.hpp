#pragma once
#include "schemas/state_view.hpp"

#include <set>

namespace muster::http {

/// Returns for each instance the few fields that a table needs, as JSON.
std::vector<std::string> instance_summaries(const state_view& s, const std::vector<instance>& rows,
                                            const std::set<member_id>& online);

}  // namespace muster::http
