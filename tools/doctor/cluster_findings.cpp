#include "schemas/basic/limits.hpp"
#include "tools/doctor/findings.hpp"

#include <algorithm>

namespace muster::doctor {

namespace {

/// The command that enables time synchronisation. It installs systemd-timesyncd only as a last
/// resort, because the installation would remove another time daemon.
constexpr const char* enable_ntp =
    "timedatectl set-ntp true || apt-get install --no-remove systemd-timesyncd";
constexpr unsigned smallest_overlay_mtu = 1280;

std::string open_port(const std::string& protocol, const std::string& ports) {
  return "nft insert rule inet filter input " + protocol + " dport " + shell_word(ports) +
         " accept";
}

std::string leading_digits(const std::string& text) {
  return text.substr(0, text.find_first_not_of("0123456789"));
}

finding daemon_finding(const cluster_facts& seen) {
  const char* check = "musterd";
  const std::string consequence = ", so its pools and the other members were not checked";
  switch (seen.daemon) {
    case daemon_state::running:
      if (!seen.has_quorum)
        return {level::error, check, "running, but without a quorum", "muster status"};
      return {level::ok, check, "running"};
    case daemon_state::stopped:
      return {level::warning, check, "not running" + consequence, "systemctl start muster"};
    case daemon_state::silent:
      return {level::error, check, "does not answer" + consequence, "systemctl restart muster"};
    case daemon_state::inaccessible:
      return {level::unchecked, check, "this user may not open its socket" + consequence,
              rerun_as_root};
    case daemon_state::absent:
      break;
  }
  return {level::ok, check, "has not run in this data directory, so only the host is checked"};
}

finding clock_synchronisation(std::optional<bool> is_synchronised) {
  if (!is_synchronised)
    return {level::unchecked, "clock", "the kernel does not report the clock's state"};
  if (*is_synchronised) return {level::ok, "clock", "synchronised"};
  return {level::note, "clock", "not synchronised, so it may drift from the other members' clocks",
          enable_ntp};
}

std::string use_alternative_address(const cluster_facts& seen) {
  if (seen.port.alternative.empty() || seen.is_clustered) return {};
  return std::string(seen.has_token ? "muster join TOKEN" : "muster init") + " --address " +
         shell_word(seen.port.alternative);
}

finding own_port(const cluster_facts& seen) {
  const char* check = "port.tcp";
  const auto& port = seen.port;
  switch (port.tcp) {
    case port_facts::state::free:
      return {level::ok, check,
              (port.address.starts_with(':') ? "port " + port.address.substr(1) : port.address) +
                  " is free"};
    case port_facts::state::served:
      return {level::ok, check, port.address + " is served by musterd"};
    case port_facts::state::in_use:
      if (seen.daemon == daemon_state::inaccessible || seen.daemon == daemon_state::silent)
        return {level::unchecked, check, port.address + " is in use, possibly by musterd"};
      return {level::error, check,
              port.address + " is in use by another program, which `ss -ltnp` shows",
              use_alternative_address(seen)};
    case port_facts::state::foreign_address:
      return {level::error, check, port.address + " is not an address of this host: " + port.reason,
              use_alternative_address(seen)};
    case port_facts::state::wildcard:
      return {level::error, check,
              port.address + " is a wildcard, but other members need an address to connect to",
              use_alternative_address(seen)};
    case port_facts::state::unreachable:
      return {level::error, check, "musterd does not answer at its own address: " + port.reason,
              "systemctl restart muster"};
    case port_facts::state::unknown:
      break;
  }
  return {level::unchecked, check, port.address + ": " + port.reason};
}

void add_tunnel_findings(const cluster_facts& seen, findings& to) {
  const char* check = "port.udp";
  // The kernel's tunnel interfaces keep the UDP port open while musterd is stopped, so a used port
  // is no conflict in that case.
  if (seen.port.is_udp_in_use && seen.daemon != daemon_state::stopped && seen.overlays.empty() &&
      seen.failed_queries.empty() &&
      (seen.port.tcp == port_facts::state::free || seen.port.tcp == port_facts::state::served))
    to.push_back({level::warning, check,
                  "the UDP port of " + seen.port.address +
                      ", which networks of type ovn need, is in use; `ss -lunp` shows the program",
                  seen.port.tcp == port_facts::state::free
                      ? use_alternative_address(seen)
                      : "systemctl disable --now UNIT  # of that program"});
  if (seen.peers.empty()) return;
  const auto port = seen.port.address.substr(seen.port.address.rfind(':') + 1);
  for (const auto& warning : seen.tunnel_warnings) {
    const bool is_about_mtu = warning.find("bridge.mtu") != std::string::npos;
    const auto named = warning.find(", port ");
    const auto dropped =
        named == std::string::npos ? port : leading_digits(warning.substr(named + 7));
    to.push_back({level::error, "tunnels", warning,
                  is_about_mtu ? "incus network set NETWORK bridge.mtu=MTU"
                               : open_port("udp", dropped) + "  # on both members"});
  }
  if (!seen.tunnel_warnings.empty()) return;
  const bool are_all_reached =
      std::ranges::all_of(seen.peers, [](const peer_facts& peer) { return peer.api.ok(); });
  if (seen.are_tunnels_probed && are_all_reached)
    to.push_back(
        {level::ok, "tunnels", "musterd's probes, repeated every 15 s, have reported no fault"});
  else
    to.push_back({level::unchecked, "tunnels",
                  "UDP port " + port +
                      " between members is only probed by a musterd that has ping and a network of "
                      "type ovn, and only to members that are online"});
}

finding peer_port(const peer_facts& peer, const std::string& check) {
  if (peer.api) return {level::ok, check, peer.address + " answers"};
  if (peer.api.error().code == errc::forbidden)
    return {level::error, check,
            peer.api.error().detail +
                ": the server belongs to another cluster, or the token is older than the cluster's "
                "certificate",
            "muster token NAME  # on a member, for a new token"};
  if (peer.api.error().code == errc::timed_out)
    return {level::error, check,
            "the member accepts connections but does not answer: " + peer.api.error().detail,
            "systemctl restart muster  # on that member"};
  return {level::error, check, peer.api.error().detail,
          peer.is_refused ? "systemctl start muster  # on that member"
                          : open_port("tcp", peer.port) +
                                "  # on that member, if it is up and its firewall drops the port"};
}

finding peer_clock(const peer_facts& peer, const std::string& check) {
  if (!peer.clock) return {level::unchecked, check, "the member has not reported its time"};
  const auto distance = std::abs(peer.clock->ms);
  const auto seconds = std::to_string((distance + 500) / 1000) + " s";
  if (distance + peer.clock->uncertainty_ms <= limits::clock_skew_max_ms)
    return {level::ok, check, "its clock differs by about " + seconds};
  if (distance - peer.clock->uncertainty_ms <= limits::clock_skew_max_ms)
    return {level::unchecked, check,
            "its clock differs by about " + seconds +
                ", but the measurement is too imprecise to judge"};
  return {level::warning, check,
          "its clock is " + seconds + (peer.clock->ms > 0 ? " ahead" : " behind"),
          std::string(enable_ntp) + "  # on the host whose clock is wrong"};
}

finding peer_mtu(const cluster_facts& seen, const peer_facts& peer, const std::string& check) {
  // Without a measurement, the route's MTU is still an upper bound.
  const auto mtu = peer.path_mtu ? std::optional(*peer.path_mtu) : peer.route_mtu;
  const auto limit =
      "the path carries packets of at most " + std::to_string(mtu.value_or(0)) + " bytes";
  const auto raise_path_mtu = [&](unsigned overhead) {
    return "ip link set INTERFACE mtu " + std::to_string(smallest_overlay_mtu + overhead) +
           "  # or more, on the whole path; bridge.mtu cannot be below 1280";
  };
  std::string names;
  std::string fix;
  for (const auto& network : seen.overlays)
    if (mtu && smallest_overlay_mtu + network.overhead() > *mtu) {
      return {level::warning, check, limit + ", too small for network " + network.name,
              raise_path_mtu(network.overhead())};
    } else if (mtu && network.mtu + network.overhead() > *mtu) {
      names += (names.empty() ? "" : ", ") + network.name;
      fix += std::string(fix.empty() ? "" : " && ") + "incus network set " +
             shell_word(network.name) + " bridge.mtu=" + std::to_string(*mtu - network.overhead()) +
             " --project " + shell_word(network.project);
    }
  if (!names.empty())
    return {level::warning, check, limit + ", too small for network " + names, fix};
  if (mtu && *mtu < usual_path_mtu && seen.overlays.empty())
    return {seen.has_token ? level::warning : level::note, check,
            limit + ", but networks of type ovn need 1500 by default",
            *mtu < smallest_overlay_mtu + overlay_facts{}.overhead()
                ? raise_path_mtu(overlay_facts{}.overhead())
                : "incus network set NETWORK bridge.mtu=" +
                      std::to_string(*mtu - overlay_facts{}.overhead()) +
                      "  # for each such network; 80 bytes less with encryption"};
  if (!peer.path_mtu)
    return {level::unchecked, check, "not measured: " + peer.path_mtu.error().detail};
  return {level::ok, check, "the path carries packets of " + std::to_string(*mtu) + " bytes"};
}

}  // namespace

findings evaluate_cluster(const facts& seen) {
  const auto& cluster = seen.cluster;
  findings all{clock_synchronisation(seen.is_clock_synchronised), daemon_finding(cluster)};
  for (const auto& query : cluster.failed_queries)
    all.push_back({level::unchecked, "musterd.query", query, "muster status"});
  if (!cluster.expired_token_of.empty())
    all.push_back({level::error, "token", "the join token has expired",
                   "muster token " + shell_word(cluster.expired_token_of) + "  # on a member"});
  all.push_back(own_port(cluster));
  for (const auto& peer : cluster.peers) {
    const auto prefix = "member." + peer.name;
    all.insert(all.end(), {peer_port(peer, prefix + ".port"), peer_clock(peer, prefix + ".clock"),
                           peer_mtu(cluster, peer, prefix + ".mtu")});
  }
  add_tunnel_findings(cluster, all);
  return all;
}

}  // namespace muster::doctor
