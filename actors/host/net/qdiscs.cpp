#include "actors/host/net/qdiscs.hpp"

#include "actors/host/net/netlink.hpp"

#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

namespace muster::host_net {

result<added_qdiscs> qdiscs_of(const netns& where, unsigned link_index) {
  const auto parents = dump<std::uint32_t>(
      where, NETLINK_ROUTE, {RTM_GETQDISC, NLM_F_DUMP, tcmsg{}}, [&](const netlink_reply& reply) {
        const auto header = reply.header<tcmsg>();
        const bool is_added =
            static_cast<unsigned>(header.tcm_ifindex) == link_index && header.tcm_handle != 0;
        return is_added ? std::optional(header.tcm_parent) : std::nullopt;
      });
  MUSTER_TRY(parents);
  added_qdiscs found;
  for (const auto parent : *parents) {
    found.has_root = found.has_root || parent == TC_H_ROOT;
    found.has_ingress = found.has_ingress || parent == TC_H_INGRESS;
  }
  return found;
}

}  // namespace muster::host_net
