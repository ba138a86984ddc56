#include "actors/host/instance_devices/proxy_address.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/net/ports.hpp"

#include <sys/un.h>

namespace muster::instances {

namespace {

constexpr std::size_t ports_max = 2048;

/// "80-82" or "80". False: it is none.
bool add_ports(std::vector<std::uint16_t>& all, const std::string& text) {
  const auto port_of = [](std::string_view digits) {
    return net::parse_number(digits, UINT16_MAX, net::number_syntax::lenient);
  };
  const auto dash = text.find('-');
  const auto first = port_of(text.substr(0, dash));
  const auto last = dash == std::string::npos ? first : port_of(text.substr(dash + 1));
  if (!first || !last || *first == 0 || *last < *first) return false;
  for (auto port = *first; port <= *last && all.size() <= ports_max; ++port)
    all.push_back(static_cast<std::uint16_t>(port));
  return all.size() <= ports_max;
}

}  // namespace

result<proxy_address> parse_proxy_address(const std::string& text) {
  const auto bad =
      fail(errc::bad_request,
           "Invalid address of a proxy device: \"" + text.substr(0, 200) +
               "\" (tcp:ADDRESS:PORT, udp:ADDRESS:PORT or unix:PATH; at most 2048 ports)");
  proxy_address a;
  const auto colon = text.find(':');
  const auto kind = text.substr(0, colon);
  if (colon == std::string::npos) return bad;
  const auto rest = text.substr(colon + 1);
  if (kind == "unix") {
    a.how = proxy_address::kind::unix;
    a.host = rest;
    const bool is_good = (rest.starts_with('/') || rest.starts_with('@')) && rest.size() > 1 &&
                         rest.size() < sizeof(sockaddr_un::sun_path);
    return is_good ? result<proxy_address>(a) : bad;
  }
  if (kind != "tcp" && kind != "udp") return bad;
  if (kind == "udp") a.how = proxy_address::kind::udp;
  const auto last = rest.rfind(':');
  if (last == std::string::npos) return bad;
  a.host = rest.substr(0, last);
  const bool is_v6 = a.host.starts_with('[') && a.host.ends_with(']');
  if (is_v6) a.host = a.host.substr(1, a.host.size() - 2);
  a.address = net::address::parse(a.host);
  if (!a.address || a.is_v6() != is_v6) return bad;
  for (const auto& part : units::list(rest.substr(last + 1)))
    if (!add_ports(a.ports, part)) return bad;
  return a.ports.empty() ? bad : result<proxy_address>(a);
}

status check_proxy(const std::string& listen, const std::string& connect) {
  const auto from = parse_proxy_address(listen);
  if (!from) return from.error();
  const auto to = parse_proxy_address(connect);
  if (!to) return to.error();
  if (to->ports.size() > 1 && to->ports.size() != from->ports.size())
    return fail(errc::bad_request, "Mismatch between listen port(s) and connect port(s) count");
  return ok();
}

}  // namespace muster::instances
