#pragma once
#include "schemas/basic/result.hpp"

#include <chrono>
#include <memory>
#include <netdb.h>
#include <string>

namespace muster::tls {

using address_list = std::shared_ptr<const addrinfo>;

/// Resolves HOST:PORT. If the name server does not answer, returns the last known addresses, and
/// never blocks past the deadline. Thread-safe.
/// @errors errc::unavailable: the name is unknown, or was not resolved in time
result<address_list> addresses_of(const std::string& host_port,
                                  std::chrono::steady_clock::time_point deadline);

}  // namespace muster::tls
