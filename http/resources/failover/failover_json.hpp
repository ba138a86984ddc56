#pragma once
#include "actors/workflows/failover/assessment.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

/// Writes an array with the verdict and the replicas of each instance. docs/reference/api.md has
/// the fields.
void write_verdicts(json_writer& w, const state_view& s,
                    const std::vector<failover::assessed>& all);

}  // namespace muster::http
