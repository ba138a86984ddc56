#include "actors/workflows/images/remote/web_proxy.hpp"

#include "actors/node/secrets.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/address.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr std::string_view proxy_scheme = "http://";
constexpr const char* usual_port = ":80";

bool has_port(const std::string& host) {
  const auto colon = host.rfind(':');
  return colon != std::string::npos && host.find(']', colon) == std::string::npos;
}

bool is_loopback_host(const std::string& host) {
  return host == "localhost" || host == "::1" || host.starts_with("127.");
}

/// Returns whether a host matches an entry of the no-proxy list. `example.org` also matches its
/// subdomains; `.example.org` matches only the subdomains.
bool matches_no_proxy_entry(const std::string& host, const std::string& word) {
  if (const auto subnet = net::prefix::parse(word)) {
    const auto address = net::address::parse(host);
    return address && subnet->addresses().contains(*address);
  }
  return word == "*" || host == word || host.ends_with(word.starts_with('.') ? word : "." + word);
}

}  // namespace

std::optional<tls::http_proxy> read_proxy(std::string_view url) {
  if (url.starts_with(proxy_scheme)) url.remove_prefix(proxy_scheme.size());
  while (url.ends_with('/')) url.remove_suffix(1);
  tls::http_proxy p;
  if (const auto at = url.rfind('@'); at != std::string_view::npos) {
    const auto who = text_rules::percent_decode(url.substr(0, at), false);
    if (!who) return std::nullopt;
    p.credentials = node::base64(*who);
    url.remove_prefix(at + 1);
  }
  p.host_port = url;
  if (url.empty() || url.find_first_of("/?# \t\r\n\"'") != std::string_view::npos)
    return std::nullopt;
  if (!has_port(p.host_port)) p.host_port += usual_port;
  return p;
}

std::optional<tls::http_proxy> proxy_for(const web_proxy& all, const std::string& host_port) {
  const auto host = tls::split_address(host_port).first;
  const auto ignored = units::words(all.ignored);
  const auto is_direct = [&](const std::string& word) {
    return matches_no_proxy_entry(host, word);
  };
  if (all.url.empty() || is_loopback_host(host) ||
      std::any_of(ignored.begin(), ignored.end(), is_direct))
    return std::nullopt;
  return read_proxy(all.url);
}

}  // namespace muster::workflows
