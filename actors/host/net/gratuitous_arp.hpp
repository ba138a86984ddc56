#pragma once
#include "actors/host/net/links.hpp"

namespace muster::host_net {

/// Broadcasts that the interface has these IPv4 addresses, which also tells switches where its MAC
/// address is.
status send_gratuitous_arp(const netns& where, const link& on,
                           const std::vector<net::address>& addresses);

}  // namespace muster::host_net
