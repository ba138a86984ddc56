#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/net/address.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// Where a proxy device listens or connects: tcp:127.0.0.1:80-82,90, udp:[::1]:53, unix:/run/s,
/// unix:@name. Pure.
namespace muster::instances {

struct proxy_address {
  enum class kind : unsigned char { tcp, udp, unix } how = kind::tcp;
  std::string host;  ///< a number, or the path of a unix socket; @: without a file
  std::vector<std::uint16_t> ports;
  std::optional<net::address> address{};  ///< `host`, unless that is a path
  [[nodiscard]] bool is_v6() const { return address && !address->is_v4(); }
};

/// @errors errc::bad_request; names are refused: who answers for them may change its mind
result<proxy_address> parse_proxy_address(const std::string& text);
/// Each port it listens at has one to connect to, or all the same.
status check_proxy(const std::string& listen, const std::string& connect);

}  // namespace muster::instances
