#pragma once
#include "actors/instances/container.hpp"

#include <set>

/// The end of a container's veth on the server. People may choose its name, and others can take
/// that name when the container's own end has gone: only what bears the container's mark is
/// touched.
namespace muster::instances {

/// Whether the server has made up the name: `veth` and 8 digits, or `inc` and 10. Nobody else has
/// it.
bool is_named_here(const std::string& host_name);
/// Of those, one that is made of the interface's address, not of the instance.
bool is_named_by_address(const std::string& host_name);
/// What it is called until it gets the name that was chosen. liblxc knows no other: when a
/// container starts itself anew, it deletes whatever has the name.
std::string first_name(const std::string& uuid, const nic& n);
/// The name of a host end for which nobody has chosen one: derived from the instance and the
/// device, or from the MAC address.
std::string made_up_host_name(const std::string& uuid, const nic& n, bool by_address);
/// Every name that the host end of a NIC on a bridge can have, whatever `instances.nic.host_name`
/// was when its instance started.
std::set<std::string> possible_host_names(const std::string& uuid, const nic& n);
/// Whether what is called so now is this container's. @param uuid of the instance
bool is_own_end(const std::string& uuid, const nic& n);
/// The same by its name or its mark alone: of a container that has ended, nothing is guessed.
bool is_surely_own_end(const std::string& uuid, const nic& n);
/// @errors errc::refused: the server has an interface of that name
status check_name_is_free(const std::string& uuid, const nic& n);
/// Marks one that was made with its name.
status mark_end(const std::string& uuid, const nic& n);
/// @param was with the name that it has. @errors errc::refused
status name_end(const std::string& uuid, const nic& was, const nic& n);

}  // namespace muster::instances
