#include "actors/host/net/links.hpp"

#include "actors/host/net/netlink.hpp"

#include <algorithm>
#include <net/if.h>
// The kernel's headers must come after net/if.h, so that they skip what net/if.h already defines.
#include <linux/rtnetlink.h>

namespace muster::host_net {

namespace {

void read_link_details(link& to, const attributes& details) {
  if (to.kind == "bridge") {
    to.passes_bridged_to_firewall = details.number(IFLA_BR_NF_CALL_IPTABLES) != 0;
    to.filters_vlans = details.number(IFLA_BR_VLAN_FILTERING) != 0;
    to.default_vlan = details.number(IFLA_BR_VLAN_DEFAULT_PVID);
  } else if (to.kind == "tun") {
    to.tap_queues =
        details.number(IFLA_TUN_NUM_QUEUES) + details.number(IFLA_TUN_NUM_DISABLED_QUEUES);
  } else if (to.kind == "vlan") {
    to.tag = details.number(IFLA_VLAN_ID);
  } else if (to.kind == "vxlan") {
    to.tag = details.number(IFLA_VXLAN_ID);
    to.tunnel_port = static_cast<unsigned>(details.big_endian(IFLA_VXLAN_PORT));
    to.tunnel_source = details.address(IFLA_VXLAN_LOCAL);
    if (!to.tunnel_source) to.tunnel_source = details.address(IFLA_VXLAN_LOCAL6);
  }
}

link link_from(const netlink_reply& reply) {
  const auto header = reply.header<ifinfomsg>();
  const auto& values = reply.values;
  const auto info = values.nested(IFLA_LINKINFO);
  link read;
  read.index = static_cast<unsigned>(header.ifi_index);
  read.name = values.text(IFLA_IFNAME);
  read.kind = info.text(IFLA_INFO_KIND);
  read.alias = values.text(IFLA_IFALIAS);
  read.master = values.number(IFLA_MASTER);
  read.peer = values.number(IFLA_LINK);
  read.mtu = values.number(IFLA_MTU);
  read.queue_length = values.number(IFLA_TXQLEN);
  read.hwaddr = values.mac(IFLA_ADDRESS);
  read.is_up = (header.ifi_flags & IFF_UP) != 0;
  read.has_carrier = read.is_up && reply.values.number(IFLA_CARRIER) != 0;
  read.is_loopback = (header.ifi_flags & IFF_LOOPBACK) != 0;
  read_link_details(read, info.nested(IFLA_INFO_DATA));
  return read;
}

std::optional<link_address> address_from(const netlink_reply& reply) {
  const auto header = reply.header<ifaddrmsg>();
  // IFA_LOCAL is tried first: on a point-to-point link, IFA_ADDRESS is the peer's address.
  auto own = reply.values.address(IFA_LOCAL);
  if (!own) own = reply.values.address(IFA_ADDRESS);
  if (!own) return std::nullopt;
  return link_address{header.ifa_index, {*own, header.ifa_prefixlen}};
}

}  // namespace

result<std::vector<link>> links(const netns& where) {
  return dump<link>(where, NETLINK_ROUTE, {RTM_GETLINK, NLM_F_DUMP, ifinfomsg{}}, link_from);
}

result<std::optional<link>> link_named(const netns& where, const std::string& name) {
  netlink_request request(RTM_GETLINK, 0, ifinfomsg{});
  request.add_text(IFLA_IFNAME, name);
  std::optional<link> found;
  const auto asked =
      netlink_socket(where, NETLINK_ROUTE).request_reply(request, [&](const netlink_reply& reply) {
        found = link_from(reply);
      });
  if (!asked && asked.error().code != errc::not_found) return asked.error();
  return found;
}

const link* find_link(const std::vector<link>& all, std::string_view name) {
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const link& one) { return one.name == name; });
  return at == all.end() ? nullptr : &*at;
}

result<std::vector<link_address>> addresses(const netns& where) {
  return dump<link_address>(where, NETLINK_ROUTE, {RTM_GETADDR, NLM_F_DUMP, ifaddrmsg{}},
                            address_from);
}

}  // namespace muster::host_net
