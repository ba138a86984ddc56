#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"
#include "schemas/state_view.hpp"

/// Each NIC of a drill's copy leads to a router of its own: a network namespace with a DHCP server
/// and no other link.
namespace muster::drills {

/// Creates the routers, and connects the NICs of `copy` to them. A NIC keeps its MAC address, and
/// the IP addresses that the cluster has assigned to it.
status seal_network(const state_view& s, const instance& row, instances::container& copy,
                    std::vector<std::string>& remarks);
status remove_sealed_networks(const std::string& sandbox);

}  // namespace muster::drills
