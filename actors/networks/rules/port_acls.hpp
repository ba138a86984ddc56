#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Applies the ACLs of a bridged NIC to its traffic with addresses that are not assigned to it. The
/// IP firewall, which handles all other traffic, recognizes a NIC only by its addresses. The bridge
/// firewall knows the port, but has no connection tracking, so replies carry a bit of the packet
/// mark. Does no I/O.
namespace muster::networks {

struct port_acl_chains {
  std::string inet;
  std::string bridge;
};

/// Returns the chains for the two tables; empty if no NIC on this member has its own ACLs.
port_acl_chains compile_port_acls(const network_model& model);

}  // namespace muster::networks
