#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns a JSON list of the network's leases on all online members. Blocks the calling thread.
std::string leases_everywhere(api& a, const state_view& s, const network& n);

}  // namespace muster::http
