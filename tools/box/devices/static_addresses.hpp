#pragma once
#include "actors/host/instance_devices/interfaces.hpp"

/// Configures static addresses inside containers. Runs in the helper process (muster-box).
namespace muster::instances {

/// Configures the addresses and routes of an ipvlan NIC in the container and, in mode l3s, on the
/// host.
status configure_ipvlan(const nic& n, const netns& inside);
/// Removes the host's routes and proxy neighbour entries for an ipvlan NIC.
status unroute_ipvlan(const nic& n);

/// Applies `own6` and `gateway6` in an application container, and turns off the automatic
/// configuration that they replace.
status configure_static_ipv6(const nic& n, const netns& inside);

}  // namespace muster::instances
