#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns a JSON list of the network's leases on all online members. Blocks the calling thread.
/// @param only if set, the instances of other projects are left out
std::string leases_everywhere(api& a, const state_view& s, const network& n, project_id only = {});

}  // namespace muster::http
