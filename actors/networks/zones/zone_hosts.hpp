#pragma once
#include "actors/networks/zones/zone_text.hpp"
#include "schemas/acting_member.hpp"

namespace muster::networks {

/// Returns the hosts of a zone: the gateways and the instances of the zone's projects, on the
/// networks that name the zone. On bridges, where each member assigns addresses itself, only static
/// addresses and this member's DHCP leases are included.
std::vector<zone_host> hosts_in(const acting_member& me, const network_zone& z,
                                const std::string& data_dir);

}  // namespace muster::networks
