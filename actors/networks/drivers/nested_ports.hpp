#pragma once
#include "actors/networks/drivers/overlay_router.hpp"

/// Connects nested NICs. The router's end of such a NIC is a VLAN interface on the end of its
/// parent NIC, and the kernel deletes both together.
namespace muster::networks {

status reconcile_nested_ports(const overlay_router& router);

}  // namespace muster::networks
