#pragma once
#include "actors/networks/bgp/bird_config.hpp"

namespace muster::networks {

/// Returns the routes that the member announces if it speaks BGP.
bgp_routes announcements_of(const state_view& s, member_id self, const std::string& data_dir);

}  // namespace muster::networks
