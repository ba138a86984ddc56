#include "actors/networks/bgp/bird_config.hpp"

#include "actors/state/networks/host_reports.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/net/network_config.hpp"

#include <sstream>

namespace muster::networks {

namespace {

std::string protocol_name(const net::bgp_peer& peer) {
  if (peer.interface) {  // a name in BIRD cannot contain every character of an interface name
    std::string encoded = "link";
    for (const char c : peer.interface->text()) encoded += std::to_string(int{c});
    return encoded;
  }
  auto name = "peer" + std::to_string(peer.remote->family) + "_" + peer.remote->text();
  std::ranges::replace_if(name, [](char c) { return c == '.' || c == ':'; }, '_');
  return name;
}

void add_bgp_peers(bgp_speaker& to, const network& row) {
  const auto peers = net::parse_bgp_peers(row.config);
  if (!peers) return to.problems.push_back(peers.error().detail + ".");
  for (const auto& peer : *peers)
    if (!peer.is_complete())
      to.problems.push_back("Peer " + in_quotes(peer.name) + " of network " + in_quotes(row.name) +
                            " needs both an address and an asn.");
    else if (std::ranges::count(to.peers, peer.endpoint(), &net::bgp_peer::endpoint) == 0)
      to.peers.push_back(peer);
}

/// Reads "ADDRESS", "ADDRESS:PORT" or ":PORT". Returns false for a host name.
bool read_bgp_address(bgp_speaker& to, const std::string& text) {
  const bool has_port =
      !net::address::parse(text) && !text.ends_with(']') && text.find(':') != text.npos;
  const auto host = state::host_part(has_port ? text : text + ":");
  if (has_port)
    to.port =
        net::parse_number(text.substr(text.rfind(':') + 1), UINT16_MAX, net::number_syntax::lenient)
            .value_or(0);
  const auto address = net::address::parse(host);
  if (address && address->bytes != net::address{}.bytes) to.address = address;
  return to.port != 0 && (address || host.empty());
}

/// Returns the address at which a session listens; nothing for all addresses. An unnumbered session
/// cannot have its own socket if another session listens at all IPv6 addresses.
std::optional<net::address> bound_address(const bgp_speaker& speaker, const net::bgp_peer& peer) {
  const auto has_family = [&](int family) {
    return speaker.address && speaker.address->family == family;
  };
  if (!peer.interface) return has_family(peer.remote->family) ? speaker.address : std::nullopt;
  const auto is_numbered6 = [](const net::bgp_peer& one) {
    return !one.interface && !one.remote->is_v4();
  };
  if (!has_family(6) && std::ranges::any_of(speaker.peers, is_numbered6)) return std::nullopt;
  return speaker.link_addresses.at(peer.interface->text());
}

/// BIRD sends a multi-exit discriminator to another AS only if the export filter has set it. A
/// route without that attribute counts as the best.
std::string export_rule(const bgp_speaker& speaker, bool needs_next_hop) {
  if (!speaker.is_last_resort) return needs_next_hop ? "where defined(bgp_next_hop)" : "all";
  return std::string("filter { ") +
         (needs_next_hop ? "if !defined(bgp_next_hop) then reject; " : "") +
         "bgp_med = 1000; accept; }";
}

/// Graceful restart is off, so that the peer drops the routes as soon as the connection ends.
std::string session_config(const bgp_speaker& speaker, const net::bgp_peer& peer) {
  const auto bound = bound_address(speaker, peer);
  auto text = "protocol bgp " + protocol_name(peer) + " {\n  local " +
              (bound ? bound->text() : "") + " port " + std::to_string(speaker.port) + " as " +
              std::to_string(speaker.asn) + ";\n  neighbor " + peer.remote->text() + " as " +
              std::to_string(*peer.asn) + ";\n  hold time " + std::to_string(peer.hold_time_s) +
              ";\n  graceful restart off; long lived graceful restart off;\n  connect "
              "delay time 1; connect retry time 5; error wait time 1, 10;\n";
  text += peer.interface ? "  interface \"" + peer.interface->text() + "\"; direct;\n"
                         : "  multihop;\n";
  if (bound) text += "  strict bind; free bind;\n";
  if (!peer.password.empty()) text += "  password \"" + peer.password + "\";\n";
  for (const int family : {4, 6})
    text += "  ipv" + std::to_string(family) + " { import none; next hop keep; export " +
            export_rule(speaker, !peer.interface && family != peer.remote->family) +
            (peer.interface && family == 4 ? "; extended next hop" : "") + "; };\n";
  return text + "}\n";
}

}  // namespace

bgp_speaker bgp_speaker_of(const state_view& s, member_id self) {
  bgp_speaker speaker;
  for (const auto& row : s.all<network>(project_id{})) add_bgp_peers(speaker, row);
  if (speaker.peers.empty()) return speaker;
  const auto own = s.row<member>({}, {self.value}).value_or(member{}).own_config;
  const auto address = value_in(own, "core.bgp_address");
  const auto speaks_bgp = [](const member& m) { return m.own_config.contains("core.bgp_address"); };
  if (address.empty() && std::ranges::any_of(s.all<member>(), speaks_bgp)) return {};
  const auto asn = net::parse_asn(
      value_in(s.only<server_config>().value_or(server_config{}).config, "core.bgp_asn"));
  const auto router_id = net::parse_address4(value_in(own, "core.bgp_routerid"));
  const std::string missing = address.empty() || !read_bgp_address(speaker, address)
                                  ? "core.bgp_address to an IP address"
                              : !asn       ? "core.bgp_asn"
                              : !router_id ? "core.bgp_routerid"
                                           : "";
  speaker.asn = asn.value_or(0);
  speaker.router_id = router_id.value_or(net::address{});
  if (missing.empty()) return speaker;
  speaker.peers.clear();
  speaker.problems.push_back("Networks have BGP peers, but this member announces nothing: set " +
                             missing + ".");
  return speaker;
}

std::string bird_config(const bgp_speaker& speaker, const bgp_routes& routes) {
  // Without a kernel protocol, BIRD neither reads nor changes the host's routes.
  auto text = "router id " + speaker.router_id.text() +
              ";\nlog syslog name \"muster-bird\" { warning, error, fatal, bug };\ntimeformat "
              "protocol \"%T\";\nprotocol device {}\n";
  for (const int family : {4, 6}) {
    text += "protocol static routes" + std::to_string(family) + " {\n  ipv" +
            std::to_string(family) + ";\n";
    for (const auto& [prefix, route] : routes)
      if (prefix.host.family == family)
        text += "  route " + prefix.text() + " blackhole" +
                (route.next_hop ? " { bgp_next_hop = " + route.next_hop->text() + "; }" : "") +
                ";\n";
    text += "}\n";
  }
  for (const auto& peer : speaker.peers)
    if (peer.remote) text += session_config(speaker, peer);
  return text;
}

std::string unannounced_route(const bgp_speaker& speaker, const bgp_routes& routes) {
  for (const auto& [prefix, route] : routes) {
    const auto has_family = [family = prefix.host.family](const net::bgp_peer& peer) {
      return peer.interface || peer.remote->family == family;
    };
    if (route.next_hop || std::ranges::any_of(speaker.peers, has_family)) continue;
    const auto family = std::to_string(prefix.host.family);
    return "The route " + prefix.text() + " of " + route.owner +
           " has no next hop: add a peer with an IPv" + family +
           " address or, on a bridge, set bgp.ipv" + family + ".nexthop.";
  }
  return {};
}

bgp_session parse_session(const net::bgp_peer& peer, const std::string& protocols) {
  const auto begin = protocols.find("\n" + protocol_name(peer) + " ");
  if (begin == std::string::npos) return {peer, "Idle", "BIRD has not loaded this peer"};
  std::istringstream line(protocols.substr(begin, protocols.find('\n', begin + 1) - begin));
  bgp_session session{peer, "Idle", {}};
  std::string skipped;
  std::string protocol_state;
  line >> skipped >> skipped >> skipped >> protocol_state >> skipped;
  if (protocol_state != "down") line >> session.state;
  std::getline(line >> std::ws, session.reason);
  return session;
}

}  // namespace muster::networks
