#include "actors/host/net/neighbour_discovery.hpp"

#include "actors/host/net/netlink.hpp"
#include "actors/host/net/programs.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <cerrno>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::host_net {

namespace {

/// @param states the NUD_* flags of the wanted entries
result<std::vector<net::address>> neighbours_in_state(unsigned index, unsigned states) {
  return dump<net::address>({}, NETLINK_ROUTE, {RTM_GETNEIGH, NLM_F_DUMP, ndmsg{}},
                            [&](const netlink_reply& reply) {
                              const auto header = reply.header<ndmsg>();
                              return static_cast<unsigned>(header.ndm_ifindex) == index &&
                                             (header.ndm_state & states) != 0
                                         ? reply.values.address(NDA_DST)
                                         : std::nullopt;
                            });
}

status ping_all_nodes(unsigned index) {
  sockaddr_in6 to{};
  to.sin6_family = AF_INET6;
  to.sin6_scope_id = index;
  const auto all_nodes = *net::address::parse("ff02::1");
  std::ranges::copy(all_nodes.bytes, to.sin6_addr.s6_addr);
  icmp6_hdr request{};
  request.icmp6_type = ICMP6_ECHO_REQUEST;
  const int sender = ::socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);
  status sent = ok();
  if (sender < 0 || ::sendto(sender, &request, sizeof request, MSG_DONTWAIT,
                             reinterpret_cast<const sockaddr*>(&to), sizeof to) < 0)
    sent = fail(errc::refused,
                std::string("the interface cannot send IPv6 packets: ") + std::strerror(errno));
  if (sender >= 0) ::close(sender);
  return sent;
}

}  // namespace

result<bool> is_address_in_use(const std::string& interface, const net::address& address) {
  const auto index = ::if_nametoindex(interface.c_str());
  const auto is_listed = [&](unsigned states) -> result<bool> {
    const auto all = neighbours_in_state(index, states);
    MUSTER_TRY(all);
    return std::ranges::count(*all, address) != 0;
  };
  // The probe would replace the operator's static entry.
  if (auto is_static = is_listed(NUD_PERMANENT); !is_static || *is_static) return is_static;
  MUSTER_TRY(run_ip({}, {"neigh", "flush", "to", address.text(), "dev", interface}));
  MUSTER_TRY(
      run_ip({}, {"neigh", "replace", address.text(), "dev", interface, "nud", "none", "use"}));
  storage::pause(std::chrono::milliseconds(100), "the answer of a neighbour");
  return is_listed(NUD_REACHABLE);
}

result<std::set<net::address>> link_local_neighbours(const std::string& interface) {
  const auto index = ::if_nametoindex(interface.c_str());
  if (index == 0) return fail(errc::not_found, "the interface does not exist");
  MUSTER_TRY(ping_all_nodes(index));
  const auto all =
      neighbours_in_state(index, NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE | NUD_PERMANENT);
  MUSTER_TRY(all);
  std::set<net::address> found;
  for (const auto& one : *all)
    if (net::range::parse("fe80::/10")->contains(one)) found.insert(one);
  return found;
}

}  // namespace muster::host_net
