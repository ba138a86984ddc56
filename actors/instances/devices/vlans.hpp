#pragma once
#include "actors/instances/container.hpp"
#include "schemas/basic/result.hpp"

/// Interfaces in a VLAN. On a bridge their port is in it; others go out by the parent's interface
/// for that VLAN, which all share and which stays.
namespace muster::instances {

/// Puts it into the VLAN of that number; empty: none. Pure.
void put_into_vlan(nic& n, const std::string& text);
/// Makes what the server needs for it. @errors errc::refused
status prepare_vlan(const nic& n);
/// Leaves a port of a bridge in its VLAN and in no other. @errors errc::refused
status join_vlan(const nic& n);

}  // namespace muster::instances
