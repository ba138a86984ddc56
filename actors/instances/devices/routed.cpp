#include "actors/instances/devices/routed.hpp"

#include "actors/instances/devices/ends/lent_link.hpp"
#include "schemas/basic/units.hpp"

namespace muster::instances {

namespace {

/// @param gate the server's end has it on every such interface. @param how words behind an address
void lead_family(nic_script& s, const nic& n, const std::string& addresses, const std::string& gate,
                 const char* how) {
  if (addresses.empty()) return;
  s.outside += "addr add " + gate + " dev " + n.host_name + how + "\n";
  for (const auto& one : units::words(addresses)) {
    s.outside += "route add " + one + " dev " + n.host_name + "\n";
    s.inside += "addr add " + one + " dev " + n.name + how + "\n";
    if (n.link.empty()) continue;
    const auto neighbour = " proxy " + one + " dev " + n.link + " 2>/dev/null || :\n";
    s.settings += "ip neigh replace" + neighbour;
    s.undo += "ip neigh del" + neighbour;
  }
  s.inside += "route add " + gate + " dev " + n.name + "\nroute add default via " + gate + " dev " +
              n.name + " onlink\n";
}

}  // namespace

nic_script routed_script(const nic& n) {
  const auto above = sizes_of(n.link);
  nic_script s;
  s.mtu = !n.mtu.empty() ? n.mtu : above ? above->mtu : std::string("1500");
  s.of_end = "mtu " + s.mtu;
  s.settings = "echo 1 > ipv4/ip_forward\n";
  if (!n.ipv6.empty()) s.settings += "echo 1 > ipv6/conf/" + n.host_name + "/forwarding\n";
  if (!n.ipv6.empty() && !n.link.empty())
    s.settings +=
        "for one in forwarding proxy_ndp; do echo 1 > ipv6/conf/" + n.link + "/$one; done\n";
  lead_family(s, n, n.ipv4, "169.254.0.1", "");
  lead_family(s, n, n.ipv6, "fe80::1", " nodad");
  for (const auto& range : units::words(n.routes))
    s.outside += "route add " + range + " dev " + n.host_name + "\n";
  return s;
}

}  // namespace muster::instances
