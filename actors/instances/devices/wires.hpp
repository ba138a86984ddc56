#pragma once
#include "actors/instances/devices/nic_scripts.hpp"

/// Interfaces on a network that is the same on all members. Each has a wire of its own to the
/// network's router, a network namespace of this server, which knows who is at its end. For the
/// helper process.
namespace muster::instances {

nic_script wire_script(const container& c, const nic& n);

}  // namespace muster::instances
