#pragma once
#include "actors/networks/zones/zone_text.hpp"
#include "schemas/acting_member.hpp"

namespace muster::networks {

/// Returns the hosts of a zone: the gateways and the instances of the zone's projects, on the
/// networks that name the zone. In a cluster, these instances have their leases in the cluster
/// state.
std::vector<zone_host> hosts_in(const acting_member& me, const network_zone& z,
                                const std::string& data_dir);

}  // namespace muster::networks
