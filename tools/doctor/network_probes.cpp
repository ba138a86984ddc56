#include "tools/doctor/network_probes.hpp"

#include "actors/host/net_interfaces.hpp"
#include "actors/host/process/process.hpp"
#include "actors/link/tls/https_client.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/doctor/gather.hpp"

#include <algorithm>
#include <cstring>
#include <ctime>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

namespace muster::doctor {

namespace {

constexpr std::chrono::seconds connect_timeout{5};
constexpr std::chrono::seconds peer_timeout{40};

/// Tests whether a socket can be bound, and closes it again. An empty host means all addresses.
/// @errors errc::conflict if the port is in use; errc::not_found if `host` is not a local address
status try_bind(const std::string& host, const std::string& port, int type) {
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  hints.ai_socktype = type;
  addrinfo* found = nullptr;
  if (const int code =
          ::getaddrinfo(host.empty() ? nullptr : host.c_str(), port.c_str(), &hints, &found);
      code != 0)
    return fail(errc::not_found, ::gai_strerror(code));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, ::freeaddrinfo);
  const storage::descriptor socket(::socket(found->ai_family, type | SOCK_CLOEXEC, 0));
  const int on = 1;
  if (type == SOCK_STREAM) ::setsockopt(socket.fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (::bind(socket.fd, found->ai_addr, found->ai_addrlen) == 0) return ok();
  const int error = errno;
  if (error == EADDRINUSE) return fail(errc::conflict, std::strerror(error));
  return fail(error == EADDRNOTAVAIL ? errc::not_found : errc::refused, std::strerror(error));
}

/// Returns whether the UDP port is in use on any address. The tunnels of overlay networks need the
/// port on all addresses.
bool is_udp_port_in_use(const std::string& port) {
  const auto bound = try_bind("", port, SOCK_DGRAM);
  return !bound && bound.error().code == errc::conflict;
}

/// Returns HOST:PORT with an address of this host and the first free port from `port` on, or an
/// empty string if no port is free.
std::string free_address(std::string host, const std::string& port) {
  constexpr std::uint64_t ports_tried = 100;
  if (const auto own = host::reachable_at("", port); host.empty() && !own.empty())
    host = tls::split_address(own.front()).first;
  const auto first = units::number(port).value_or(0);
  for (auto next = first; next < std::min<std::uint64_t>(first + ports_tried, UINT16_MAX); ++next)
    if (const auto text = std::to_string(next);
        try_bind(host, text, SOCK_STREAM) && !is_udp_port_in_use(text))
      return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + text;
  return {};
}

port_facts try_port(const std::string& address, bool may_be_wildcard) {
  const auto [given, port] = tls::split_address(address);
  const auto host = address_of_interface(given);
  port_facts seen{address, port_facts::state::free};
  seen.is_udp_in_use = is_udp_port_in_use(port);
  if (const auto bound = try_bind(host, port, SOCK_STREAM); !bound) {
    seen.reason = bound.error().detail;
    seen.tcp = port_facts::state::unknown;
    if (bound.error().code == errc::conflict) seen.tcp = port_facts::state::in_use;
    if (bound.error().code == errc::not_found) seen.tcp = port_facts::state::foreign_address;
  }
  const bool is_wildcard = host.empty() || host == "0.0.0.0" || host == "::";
  if (is_wildcard && !may_be_wildcard) seen.tcp = port_facts::state::wildcard;
  const bool needs_other_host = is_wildcard || seen.tcp == port_facts::state::foreign_address;
  seen.alternative = free_address(needs_other_host ? "" : host, port);
  return seen;
}

/// Measures the offset of a member's clock by comparing the HTTP header "Date", which has a
/// resolution of one second, with this host's clock.
result<std::optional<clock_offset>> ask_for_time(tls::stream& stream) {
  tls::http_request request;
  request.target = "/1.0";
  const auto before = static_cast<std::int64_t>(wall_ms());
  auto answer = tls::ask(stream, request, {tls::clock::now() + connect_timeout, 1U << 20, {}});
  const auto after = static_cast<std::int64_t>(wall_ms());
  if (!answer) return fail(errc::unavailable, "its API does not answer: " + answer.error().detail);
  std::tm date{};
  if (!::strptime(answer->headers["date"].c_str(), "%a, %d %b %Y %H:%M:%S GMT", &date))
    return std::optional<clock_offset>{};
  constexpr std::int64_t half_second = 500;
  const std::int64_t theirs = ::timegm(&date) * 1000 + half_second;
  return std::optional(
      clock_offset{theirs - (before + after) / 2, half_second + (after - before) / 2});
}

/// Finds the largest packet up to `most` bytes that is answered without being fragmented.
result<unsigned> measure_path_mtu(const std::string& host, bool is_ipv6, unsigned most) {
  if (!host::has_program("ping")) return fail(errc::refused, "ping is missing");
  const unsigned headers = is_ipv6 ? 48 : 28;
  const auto is_answered = [&](unsigned bytes) {
    const auto ping = [&] {
      return host::run_program({"ping", "-nq", "-c", "1", "-W", "0.5", "-M", "do", "-s",
                                std::to_string(bytes - headers), host},
                               connect_timeout)
          .ok();
    };
    if (ping()) return true;
    return ping();  // retry once, so that a single lost packet does not decide the result
  };
  if (is_answered(most)) return most;
  unsigned passes = std::min(most, is_ipv6 ? 1280U : 576U);
  if (!is_answered(passes)) return fail(errc::unavailable, "ping gets no answer from " + host);
  for (unsigned fails = most; fails - passes > 1;) {
    const auto middle = (passes + fails) / 2;
    (is_answered(middle) ? passes : fails) = middle;
  }
  return passes;
}

void add_mtu(int socket, unsigned needed_mtu, peer_facts& peer) {
  sockaddr_storage other{};
  socklen_t size = sizeof other;
  char host[NI_MAXHOST];
  auto* const address = reinterpret_cast<sockaddr*>(&other);
  if (::getpeername(socket, address, &size) != 0 ||
      ::getnameinfo(address, size, host, sizeof host, nullptr, 0, NI_NUMERICHOST) != 0) {
    peer.path_mtu = fail(errc::unavailable, "the member has closed the connection");
    return;
  }
  const bool is_ipv6 = other.ss_family == AF_INET6;
  const int protocol = is_ipv6 ? int{IPPROTO_IPV6} : int{IPPROTO_IP};
  unsigned mtu = 0;
  size = sizeof mtu;
  if (::getsockopt(socket, protocol, is_ipv6 ? IPV6_MTU : IP_MTU, &mtu, &size) == 0)
    peer.route_mtu = mtu;
  peer.path_mtu =
      measure_path_mtu(host, is_ipv6, std::min(needed_mtu, peer.route_mtu.value_or(needed_mtu)));
}

peer_facts try_peer(peer_facts peer, const std::string& fingerprint, unsigned needed_mtu) {
  const auto stream =
      tls::dial({peer.address, {}, fingerprint, nullptr, tls::clock::now() + connect_timeout});
  const auto offset = stream ? ask_for_time(**stream) : stream.error();
  if (!offset) {
    peer.api = offset.error();
    peer.is_refused = offset.error().detail.find(std::strerror(ECONNREFUSED)) != std::string::npos;
    return peer;
  }
  peer.clock = *offset;
  add_mtu((*stream)->fd(), needed_mtu, peer);
  return peer;
}

}  // namespace

std::string address_of_interface(const std::string& host) {
  const auto all = host::interfaces_of(::getpid());
  if (const auto named = all.find(host); named != all.end())
    for (const char* family : {"inet", "inet6"})
      for (const auto& one : named->second.addresses)
        if (one.family == family && one.scope != "link") return one.address;
  return host;
}

port_facts probe_free_port(const std::string& address, bool may_be_wildcard) {
  return with_deadline(
      connect_timeout, [=] { return try_port(address, may_be_wildcard); },
      port_facts{address, port_facts::state::unknown, "the name lookup takes too long"});
}

port_facts probe_served_port(const std::string& address, const std::string& fingerprint) {
  const auto probe = [address, fingerprint] {
    const auto stream =
        tls::dial({address, {}, fingerprint, nullptr, tls::clock::now() + connect_timeout});
    if (!stream) return port_facts{address, port_facts::state::unreachable, stream.error().detail};
    return port_facts{address,
                      port_facts::state::served,
                      {},
                      is_udp_port_in_use(tls::split_address(address).second)};
  };
  return with_deadline(
      2 * connect_timeout, probe,
      port_facts{address, port_facts::state::unknown, "the name lookup takes too long"});
}

peer_facts probe_peer(const std::string& name, const std::string& address,
                      const std::string& fingerprint, unsigned needed_mtu) {
  const peer_facts peer{name, address, tls::split_address(address).second};
  auto late = peer;
  late.api = fail(errc::timed_out, "the probes of " + address + " did not finish in time");
  return with_deadline(peer_timeout, [=] { return try_peer(peer, fingerprint, needed_mtu); }, late);
}

}  // namespace muster::doctor
