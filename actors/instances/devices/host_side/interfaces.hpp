#pragma once
#include "actors/host/net/links.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/instances/container.hpp"
#include "actors/instances/devices/host_side/run_steps.hpp"

/// Single network interfaces, by name.
namespace muster::instances {

using host_net::netns;

/// Returns the namespace of a NIC's host-side interface: the overlay's router, or the host's.
netns host_side_of(const container& c, const nic& n);
/// Returns 0 if the namespace has no such interface.
unsigned interface_index(const netns& where, const std::string& name);
/// @errors errc::not_found
result<host_net::link> read_interface(const netns& where, const std::string& name);
/// Runs `ip link set`.
status set_interface(const netns& where, const std::string& name,
                     const host_net::arguments& settings);
/// Succeeds also if the interface does not exist.
status delete_interface(const netns& where, const std::string& name);

}  // namespace muster::instances
