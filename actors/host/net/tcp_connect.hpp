#pragma once
#include <cstdint>
#include <string>

/// Opens TCP connections in the calling thread's network namespace. The VM agent uses this file
/// too.
namespace muster::host_net {

/// Connects to an IPv4 or IPv6 address within 5 s. Returns a blocking socket, or -1 and sets errno.
int connect_tcp(const std::string& address, std::uint16_t port);

}  // namespace muster::host_net
