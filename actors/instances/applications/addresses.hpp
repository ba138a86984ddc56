#pragma once
#include "actors/instances/container.hpp"
#include "schemas/state_view.hpp"

namespace muster::instances {

/// An application container is told what DHCP would tell it. @param devices with its profiles'
void give_addresses(const state_view& s, const instance& row, const device_map& devices,
                    container& c);

}  // namespace muster::instances
