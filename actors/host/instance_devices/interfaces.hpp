#pragma once
#include "actors/host/instance_devices/run_steps.hpp"
#include "actors/host/net/links.hpp"
#include "actors/host/net/programs.hpp"
#include "schemas/box/container.hpp"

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
/// Deletes the named interface. Also succeeds if the interface does not exist.
status delete_interface(const netns& where, const std::string& name);

}  // namespace muster::instances
