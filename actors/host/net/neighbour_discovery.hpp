#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/net/address.hpp"

#include <set>

/// Finds other hosts on a link of this host.
namespace muster::host_net {

/// Returns whether another host on the link answers an ARP or NDP request for the address within
/// 0.1 s.
result<bool> is_address_in_use(const std::string& interface, const net::address& address);

/// Returns the IPv6 link-local addresses of the known neighbours on the link, and sends a ping that
/// makes the others known to a later call.
result<std::set<net::address>> link_local_neighbours(const std::string& interface);

}  // namespace muster::host_net
