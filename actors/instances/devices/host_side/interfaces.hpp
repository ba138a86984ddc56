#pragma once
#include "actors/host/net/links.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/instances/container.hpp"
#include "actors/instances/devices/host_side/run_steps.hpp"

/// Reads, changes and deletes a network interface that is given by its name.
namespace muster::instances {

using host_net::netns;

/// Returns the network namespace of a NIC's host-side interface: that of the network's router for a
/// NIC on an overlay network, and the host's otherwise.
netns host_side_of(const container& c, const nic& n);
/// Returns the index of the named interface, or 0 if the namespace has no such interface.
unsigned interface_index(const netns& where, const std::string& name);
/// Reads the named interface from the kernel.
/// @errors errc::not_found
result<host_net::link> read_interface(const netns& where, const std::string& name);
/// Runs `ip link set` with these settings on the named interface.
status set_interface(const netns& where, const std::string& name,
                     const host_net::arguments& settings);
/// Deletes the named interface. Also succeeds if the interface does not exist.
status delete_interface(const netns& where, const std::string& name);

}  // namespace muster::instances
