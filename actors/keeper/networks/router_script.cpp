#include "actors/keeper/networks/ovn.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"

#include <cstdio>

/// What makes the router of a network that is the same on all members. Pure.
///
/// Each container hangs there on a wire of its own and sees an ordinary subnet: the router answers
/// ARP for everybody. So each packet is routed, and rules see it whatever the server's bridges do.
namespace muster::keeper {

namespace {

constexpr const char* script_head = "set -e\nPATH=/usr/sbin:/usr/bin:/sbin:/bin\n";

bool has_address(const std::string& text) { return text.find('/') != std::string::npos; }

/// Servers can be without IPv6.
constexpr const char* only_with_v6 = "[ -d /proc/sys/net/ipv6 ] || exit 0\n";

/// Addresses that it had before go.
std::string old_addresses(const wish& w) {
  std::string text;
  for (const char* key : {"ipv4.address", "ipv6.address"}) {
    const auto was = w.before ? value_in(*w.before, key) : std::string{};
    if (!has_address(was) || was == w.value(key)) continue;
    const bool is_v4 = was.find(':') == std::string::npos;
    text += "ip addr del " + was + " dev gw0 2>/dev/null || :\nip " + (is_v4 ? "-4" : "-6") +
            " route del unreachable " + ip_text::range_of(was) + " metric 4000 2>/dev/null || :\n";
  }
  return text;
}

}  // namespace

/// Several members can share a host.
way_out way_out_of(const std::string& data_dir, std::uint64_t number) {
  const auto place = (number + std::hash<std::string>{}(data_dir)) % 4096;
  const auto v4 = [&](unsigned end) {
    const auto n = place * 2 + end;
    return "169.254." + std::to_string(64 + n / 256 % 32) + "." + std::to_string(n % 256);
  };
  const auto v6 = [&](unsigned end) {
    char text[32];
    (void)std::snprintf(text, sizeof text, "fd6d:7573::%x", static_cast<unsigned>(place * 2 + end));
    return std::string(text);
  };
  return {"muo" + std::to_string(place), v4(0), v4(1), v6(0), v6(1)};
}

std::string router_script(const wish& w) {
  const auto v4 = w.value("ipv4.address");
  const auto v6 = w.value("ipv6.address");
  std::string text = std::string(script_head) +
                     "cd /proc/sys/net\necho 1 > ipv4/ip_forward\n"
                     "for one in all default; do echo 0 > ipv4/conf/$one/rp_filter; done\n"
                     "if [ -d ipv6 ]; then echo 1 > ipv6/conf/all/forwarding; "
                     "echo 0 > ipv6/conf/default/accept_dad; fi\n"
                     "ip link set dev lo up\n"
                     // A bridge that never gets a port: what the gateway's addresses lie on.
                     "ip link show dev gw0 > /dev/null 2>&1 || ip link add dev gw0 type bridge\n"
                     "ip link set dev gw0 address " +
                     w.value("bridge.hwaddr") + " mtu " + w.value("bridge.mtu") + " up\n" +
                     old_addresses(w);
  // Who is in the range and nowhere else must not be looked for outside.
  if (has_address(v4))
    text += "ip addr replace " + v4 + " dev gw0 noprefixroute\nip route replace unreachable " +
            ip_text::range_of(v4) + " metric 4000\n";
  if (has_address(v6))
    text +=
        only_with_v6 + ("ip addr replace " + v6 + " dev gw0 nodad noprefixroute\n" +
                        "ip addr replace fe80::1/64 dev gw0 nodad\nip route replace unreachable " +
                        ip_text::range_of(v6) + " metric 4000\n");
  return text;
}

std::string way_out_script(const wish& w, const std::string& router) {
  const auto way = way_out_of(w.data_dir, w.number);
  const auto& end = way.name;
  const auto in_router = "nsenter '--net=" + router + "' ";
  if (w.value("network") == "none")
    return std::string(script_head) + "ip link del dev " + end + " 2>/dev/null || :\n";
  std::string text =
      std::string(script_head) + "ip link show dev " + end +
      " > /dev/null 2>&1 || ip link add dev " + end + " type veth peer name out0 netns '" + router +
      "'\nip addr replace " + way.here4 + "/31 dev " + end + "\nip link set dev " + end + " up\n" +
      in_router + "ip addr replace " + way.there4 + "/31 dev out0\n" + in_router +
      "ip link set dev out0 up\n" + in_router + "ip route replace default via " + way.here4 + "\n";
  const auto v4 = w.value("ipv4.address");
  const auto v6 = w.value("ipv6.address");
  if (has_address(v4) && !units::is_true(w.value("ipv4.nat")))
    text += "ip route replace " + ip_text::range_of(v4) + " via " + way.there4 + "\n";
  if (!has_address(v6)) return text;
  text += only_with_v6 + ("ip addr replace " + way.here6 + "/127 dev " + end + " nodad\n" +
                          in_router + "ip addr replace " + way.there6 + "/127 dev out0 nodad\n" +
                          in_router + "ip route replace default via " + way.here6 + "\n");
  if (!units::is_true(w.value("ipv6.nat")))
    text += "ip route replace " + ip_text::range_of(v6) + " via " + way.there6 + "\n";
  return text;
}

}  // namespace muster::keeper
