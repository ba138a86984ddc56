#pragma once
#include "actors/instances/container.hpp"

/// Interfaces of machines: a tap stands where the server's end of a container's pair does, and goes
/// with its last descriptor. For the helper.
namespace muster::instances::machines {

/// Nothing reaches it yet.
result<int> open_tap(const container& c, const nic& n);
/// It is part of its network from now on.
status connect_tap(const container& c, const nic& n);
/// Takes the tap out of its network. The guest keeps its NIC.
status disconnect_tap(const container& c, const nic& n);
/// Disconnects the tap of `was`, and gives it the namespace and the name of `n`.
status move_tap(const container& c, const nic& was, const nic& n);
/// Filter, rates, queue and MTU.
status tune_tap(const container& c, const nic& n);
/// What the server had for interfaces that have gone. @param device empty: for all
void forget_taps(const std::string& directory, const std::string& device = {});

}  // namespace muster::instances::machines
