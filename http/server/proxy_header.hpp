#pragma once
#include <cstddef>
#include <string>
#include <string_view>

namespace muster::http {

/// The PROXY protocol header, which a proxy sends before the client's bytes.
struct proxy_header {
  enum class is : unsigned char { whole, cut, none };
  is what = is::none;
  std::size_t bytes = 0;  ///< size of the header, if it is complete
  std::string address;    ///< the client's host:port; empty if the proxy connects on its own behalf
};
/// The maximum size of a PROXY protocol header.
constexpr std::size_t proxy_header_bytes_max = 536;
/// Parses a PROXY protocol header.
/// @param seen the first bytes of a connection
proxy_header read_proxy_header(std::string_view seen);

}  // namespace muster::http
