#pragma once
#include "schemas/basic/result.hpp"

#include <chrono>
#include <string>
#include <vector>

struct addrinfo;

namespace muster::tls {

/// Connects to the address that answers first, and returns the non-blocking socket. The attempts
/// start a moment apart and alternate between IPv6 and IPv4 (RFC 8305), so a silent address does
/// not use up the deadline.
/// @errors errc::unavailable, with the reason for each address
result<int> connect_to_first(const std::vector<const addrinfo*>& addresses,
                             const std::string& host_port,
                             std::chrono::steady_clock::time_point deadline);

}  // namespace muster::tls
