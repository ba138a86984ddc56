#pragma once
#include "actors/link/tls/tls_stream.hpp"

#include <optional>
#include <string>
#include <string_view>

/// The values of the `core.proxy_*` keys.
namespace muster::workflows {

struct web_proxy {
  std::string url;      ///< http://[USER:PASSWORD@]HOST[:PORT]; empty if there is no proxy
  std::string ignored;  ///< hosts, domains and IPv4 subnets that bypass the proxy; "*" matches all
};

/// Parses a proxy URL. Returns nothing if it is malformed.
std::optional<tls::http_proxy> read_proxy(std::string_view url);
/// Returns the proxy for a server, or nothing for a direct connection. Servers on this host are
/// always reached directly.
std::optional<tls::http_proxy> proxy_for(const web_proxy& all, const std::string& host_port);

}  // namespace muster::workflows
