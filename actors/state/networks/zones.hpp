#pragma once
#include "actors/state/rules.hpp"

/// Network zones, which publish instance names to external DNS servers. Does no I/O.
namespace muster::state {

table_rules zone_rules();
table_rules zone_record_rules();

/// Returns the zone with this name, in any project.
std::optional<network_zone> find_zone(const state_view& s, std::string_view name);
/// Returns the networks that publish their names in the zone.
std::vector<network> networks_in(const state_view& s, const network_zone& zone);
/// Checks the zone settings of a network.
/// @errors errc::bad_request
status check_zones_of(const state_view& s, const network& n);

}  // namespace muster::state
