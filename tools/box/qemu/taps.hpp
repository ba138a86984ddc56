#pragma once
#include "schemas/box/container.hpp"
#include "storage/disk/descriptor.hpp"

#include <deque>

/// The tap interfaces of VMs. A tap takes the place of a container's host-side veth, and disappears
/// when its last descriptor is closed. Runs in the helper process (muster-box).
namespace muster::instances::vms {

/// Creates an unconnected tap with `count` queues, and adds their descriptors to `queues`.
status open_tap(const virtual_machine& c, const nic& n, std::uint64_t count,
                std::deque<storage::descriptor>& queues);
/// Connects the tap to its network.
status connect_tap(const virtual_machine& c, const nic& n);
/// Takes the tap out of its network. The guest keeps its NIC.
status disconnect_tap(const virtual_machine& c, const nic& n);
/// Disconnects a NIC's tap interface, and gives the tap the network namespace and the name that the
/// new configuration `n` needs. `was` is the NIC's previous configuration.
status move_tap(const virtual_machine& c, const nic& was, const nic& n);
/// Applies the tap's filter, rate limits, queue length and MTU.
status apply_tap_settings(const virtual_machine& c, const nic& n);
/// Removes the host's filter rules and proxy neighbour entries for taps that no longer exist.
/// @param device empty: all devices
void clean_up_taps(const std::string& directory, const std::string& device = {});

}  // namespace muster::instances::vms
