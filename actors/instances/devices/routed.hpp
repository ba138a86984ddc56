#pragma once
#include "actors/instances/devices/nic_scripts.hpp"

/// Interfaces of type "routed": the server leads the addresses of a container to it, and answers
/// for them on the link of `parent`. For the helper process.
namespace muster::instances {

nic_script routed_script(const nic& n);

}  // namespace muster::instances
