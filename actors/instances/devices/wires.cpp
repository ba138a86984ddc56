#include "actors/instances/devices/wires.hpp"

#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"

namespace muster::instances {

nic_script wire_script(const container& c, const nic& n) {
  const auto& end = n.host_name;
  nic_script s{router_of(c.data_dir, n.link), n.mtu};
  s.of_end = "address " + n.gate + " mtu 65535";  // what is too large gets an answer, not silence
  s.settings =
      "echo 1 > ipv4/conf/" + end + "/proxy_arp\necho 0 > ipv4/neigh/" + end + "/proxy_delay\n";
  for (const auto& address : {n.ipv4, n.ipv6})
    if (!address.empty())
      s.outside += "neigh replace " + address + " lladdr " + n.hwaddr + " dev " + end +
                   " nud permanent\nroute replace " + address + " dev " + end + " mtu " + n.mtu +
                   "\n";
  for (const auto& range : units::words(n.routes)) {
    const auto& by = range.find(':') == std::string::npos ? n.ipv4 : n.ipv6;
    if (!by.empty())
      s.outside += "route replace " + range + " via " + by + " dev " + end + " onlink\n";
  }
  if (!n.own.empty()) s.inside = "addr add " + n.own + " dev " + n.name + "\n";
  if (!n.gateway.empty())
    s.inside += "route append default via " + n.gateway + " dev " + n.name + " onlink\n";
  // It would have this address some seconds later by itself, from what the router announces.
  // That route gets the metric 1024: with one in its way the kernel logs an error each time.
  if (!n.ipv6.empty())
    s.tried = "addr add " + n.ipv6 + "/64 dev " + n.name +
              " nodad noprefixroute\nroute add ::/0 via " + ip_text::eui64("fe80::/64", n.gate) +
              " dev " + n.name + " metric 1025\n";
  return s;
}

}  // namespace muster::instances
