#pragma once
#include "actors/workflows/failover/assessment.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

/// Writes a JSON array that says for each instance whether it can fail over (its verdict), and
/// lists its replicas. The fields are described in docs/reference/api.md.
void write_verdicts(json_writer& w, const state_view& s,
                    const std::vector<failover::assessed>& all);

}  // namespace muster::http
