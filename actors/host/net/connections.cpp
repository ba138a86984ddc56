#include "actors/host/net/connections.hpp"

#include "actors/host/net/netlink.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
// The kernel's headers must come after netinet/in.h, so that they skip what netinet/in.h already
// defines.
#include <linux/inet_diag.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

namespace muster::host_net {

namespace {

constexpr unsigned conntrack_messages = NFNL_SUBSYS_CTNETLINK << 8;

endpoint endpoint_of(const attributes& tuple, bool is_source) {
  const auto ip = tuple.nested(CTA_TUPLE_IP);
  auto address = ip.address(is_source ? CTA_IP_V4_SRC : CTA_IP_V4_DST);
  if (!address) address = ip.address(is_source ? CTA_IP_V6_SRC : CTA_IP_V6_DST);
  const auto port =
      tuple.nested(CTA_TUPLE_PROTO).big_endian(is_source ? CTA_PROTO_SRC_PORT : CTA_PROTO_DST_PORT);
  return {address.value_or(net::address{}), static_cast<unsigned>(port)};
}

tracked_connection connection_from(const attributes& values) {
  const auto original = values.nested(CTA_TUPLE_ORIG);
  tracked_connection read;
  const auto protocol = original.nested(CTA_TUPLE_PROTO).number(CTA_PROTO_NUM);
  if (protocol == IPPROTO_TCP) read.protocol = net::transport::tcp;
  if (protocol == IPPROTO_UDP) read.protocol = net::transport::udp;
  read.source = endpoint_of(original, true);
  read.destination = endpoint_of(original, false);
  read.target = endpoint_of(values.nested(CTA_TUPLE_REPLY), true);
  read.has_source_translation = (values.big_endian(CTA_STATUS) & IPS_SRC_NAT) != 0;
  return read;
}

netlink_request deletion_request(const netlink_reply& entry) {
  nfgenmsg header{};
  header.nfgen_family = entry.header<nfgenmsg>().nfgen_family;
  netlink_request request(conntrack_messages | IPCTNL_MSG_CT_DELETE, 0, header);
  request.add(CTA_TUPLE_ORIG | NLA_F_NESTED, entry.values.bytes(CTA_TUPLE_ORIG));
  if (const auto zone = entry.values.bytes(CTA_ZONE); !zone.empty()) request.add(CTA_ZONE, zone);
  return request;
}

result<std::vector<listener>> listeners_of(const netns& where, int family,
                                           net::transport protocol) {
  const bool is_tcp = protocol == net::transport::tcp;
  inet_diag_req_v2 header{};
  header.sdiag_family = family == 4 ? AF_INET : AF_INET6;
  header.sdiag_protocol = is_tcp ? IPPROTO_TCP : IPPROTO_UDP;
  header.idiag_states = 1U << (is_tcp ? TCP_LISTEN : TCP_CLOSE);
  netlink_request request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, header);
  request.header_size = sizeof(inet_diag_msg);
  return dump<listener>(where, NETLINK_SOCK_DIAG, request, [&](const netlink_reply& reply) {
    const auto id = reply.header<inet_diag_msg>().id;
    listener read{protocol, {{family}, ntohs(id.idiag_sport)}};
    auto& bytes = read.local.address.bytes;
    const std::size_t size = family == 4 ? 4 : bytes.size();
    std::memcpy(bytes.data() + bytes.size() - size, id.idiag_src, size);
    return read;
  });
}

}  // namespace

status delete_tracked_connections(const netns& where,
                                  const std::function<bool(const tracked_connection&)>& is_stale) {
  const auto deletions = dump<netlink_request>(
      where, NETLINK_NETFILTER, {conntrack_messages | IPCTNL_MSG_CT_GET, NLM_F_DUMP, nfgenmsg{}},
      [&](const netlink_reply& entry) -> std::optional<netlink_request> {
        if (!is_stale(connection_from(entry.values))) return std::nullopt;
        return deletion_request(entry);
      });
  MUSTER_TRY(deletions);
  netlink_socket socket(where, NETLINK_NETFILTER);
  for (const auto& request : *deletions)
    if (auto gone = socket.request_reply(request); !gone && gone.error().code != errc::not_found)
      return gone;
  return ok();
}

result<std::vector<listener>> listeners(const netns& where) {
  std::vector<listener> all;
  for (const int family : {4, 6})
    for (const auto protocol : {net::transport::tcp, net::transport::udp}) {
      const auto some = listeners_of(where, family, protocol);
      if (some) all.insert(all.end(), some->begin(), some->end());
      // errc::not_found only means that the kernel has no socket diagnostics for this protocol or
      // family.
      if (!some && some.error().code != errc::not_found) return some.error();
    }
  return all;
}

}  // namespace muster::host_net
