#include "actors/host/net/traffic_filters.hpp"

#include "actors/host/net/netlink.hpp"

#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

namespace muster::host_net {

result<bool> has_ingress_filter(const netns& where, unsigned link_index) {
  tcmsg wanted{};
  wanted.tcm_ifindex = static_cast<int>(link_index);
  wanted.tcm_parent = TC_H_MAJ(TC_H_INGRESS);
  const auto handles = dump<std::uint32_t>(
      where, NETLINK_ROUTE, {RTM_GETTFILTER, NLM_F_DUMP, wanted},
      [](const netlink_reply& reply) { return std::optional(reply.header<tcmsg>().tcm_handle); });
  MUSTER_TRY(handles);
  return !handles->empty();
}

}  // namespace muster::host_net
