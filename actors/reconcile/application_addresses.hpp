#pragma once
#include "schemas/box/container.hpp"
#include "schemas/state_view.hpp"

namespace muster::instances {

/// Gives an application container the network settings that DHCP would provide.
/// @param devices the instance's devices, including those of its profiles
void configure_addresses(const state_view& s, const instance& row, const device_map& devices,
                         container& c);

}  // namespace muster::instances
