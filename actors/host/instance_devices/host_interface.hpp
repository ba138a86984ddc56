#pragma once
#include "schemas/box/container.hpp"

#include <set>

/// Manages the host-side interface of a container's veth pair. Users may choose its name, and
/// another interface can take that name once the pair is gone. So only interfaces whose alias marks
/// them as the container's are modified.
namespace muster::instances {

/// Returns whether muster generated the name: `veth` and 8 digits, or `inc` and 10. No other
/// interface has such a name.
bool is_generated_name(const std::string& host_name);
/// Returns whether muster generated this interface name from the NIC's MAC address, rather than
/// from the instance's UUID.
bool is_named_by_address(const std::string& host_name);
/// Returns the name with which the host-side interface is created, before muster gives it the
/// configured name. liblxc knows only this initial name, and deletes any interface of that name
/// when the container reboots.
std::string initial_name(const std::string& uuid, const nic& n);
/// Generates the name of a host-side interface that has no configured name, from the instance and
/// the device or from the MAC address.
std::string generate_host_name(const std::string& uuid, const nic& n, bool by_address);
/// Returns every name that the host-side interface of a bridged NIC can have, for any value that
/// the naming setting `instances.nic.host_name` may have had when the instance started.
std::set<std::string> possible_host_names(const std::string& uuid, const nic& n);
/// Returns whether the interface that currently has the NIC's host name belongs to this container.
/// @param uuid the instance's UUID
bool owns_host_interface(const std::string& uuid, const nic& n);
/// Returns whether the name or the alias of the host-side interface proves that it belongs to this
/// container. Used for stopped containers, where ownership must not be guessed.
bool provably_owns_host_interface(const std::string& uuid, const nic& n);
/// Checks that no interface of the host already has the name that the NIC's host-side interface is
/// to get.
/// @errors errc::refused: the host has an interface of that name
status check_name_is_free(const std::string& uuid, const nic& n);
/// Sets the alias that marks a host-side interface as belonging to the container. The interface
/// must already have its final name.
status mark_host_interface(const std::string& uuid, const nic& n);
/// Renames the host-side interface to the name in `n`.
/// @param was the NIC with its current name
/// @errors errc::refused
status rename_host_interface(const std::string& uuid, const nic& was, const nic& n);

}  // namespace muster::instances
