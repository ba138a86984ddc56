#include "actors/host/net/routes.hpp"

#include "actors/host/net/netlink.hpp"

#include <linux/fib_rules.h>
#include <linux/nexthop.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

namespace muster::host_net {

namespace {

constexpr unsigned default_ipv6_metric = 1024;

std::optional<route> route_from(const netlink_reply& reply) {
  const auto header = reply.header<rtmsg>();
  const auto& values = reply.values;
  const auto type = header.rtm_type;
  route read;
  read.is_unreachable = type == RTN_UNREACHABLE || type == RTN_BLACKHOLE || type == RTN_PROHIBIT;
  if ((header.rtm_family != AF_INET && header.rtm_family != AF_INET6) ||
      (header.rtm_flags & RTM_F_CLONED) != 0 || (type != RTN_UNICAST && !read.is_unreachable))
    return std::nullopt;
  const net::address any{header.rtm_family == AF_INET ? 4 : 6};
  read.destination = {values.address(RTA_DST).value_or(any), header.rtm_dst_len};
  read.next_hop = values.number(RTA_NH_ID);
  if (read.next_hop == 0 && !read.is_unreachable) {
    read.gateway = values.address(RTA_GATEWAY);
    read.link_index = values.number(RTA_OIF);
  }
  read.table = values.number(RTA_TABLE);
  read.metric = values.number(RTA_PRIORITY);
  if (!any.is_v4() && read.metric == default_ipv6_metric) read.metric = 0;
  read.protocol = header.rtm_protocol;
  return read;
}

std::optional<next_hop> next_hop_from(const netlink_reply& reply) {
  const auto gateway = reply.values.address(NHA_GATEWAY);
  if (!gateway) return std::nullopt;
  return next_hop{reply.values.number(NHA_ID), *gateway};
}

std::optional<mark_rule> mark_rule_from(const netlink_reply& reply) {
  const auto family = reply.header<fib_rule_hdr>().family;
  const auto& values = reply.values;
  if (values.number(FRA_FWMASK) == 0 || (family != AF_INET && family != AF_INET6))
    return std::nullopt;
  return mark_rule{family == AF_INET ? 4 : 6, values.number(FRA_PRIORITY),
                   values.number(FRA_FWMARK), values.number(FRA_FWMASK), values.number(FRA_TABLE)};
}

std::optional<neighbour> neighbour_from(const netlink_reply& reply) {
  const auto header = reply.header<ndmsg>();
  const auto address = reply.values.address(NDA_DST);
  const auto hwaddr = reply.values.mac(NDA_LLADDR);
  if ((header.ndm_state & NUD_PERMANENT) == 0 || !address || !hwaddr) return std::nullopt;
  return neighbour{static_cast<unsigned>(header.ndm_ifindex), *address, *hwaddr};
}

std::optional<tunnel_endpoint> tunnel_endpoint_from(const netlink_reply& reply) {
  const auto remote = neighbour_from(reply);
  if (!remote) return std::nullopt;
  return tunnel_endpoint{*remote, static_cast<unsigned>(reply.values.big_endian(NDA_PORT))};
}

}  // namespace

result<std::vector<route>> routes(const netns& where) {
  return dump<route>(where, NETLINK_ROUTE, {RTM_GETROUTE, NLM_F_DUMP, rtmsg{}}, route_from);
}

result<std::vector<next_hop>> next_hops(const netns& where) {
  return dump<next_hop>(where, NETLINK_ROUTE, {RTM_GETNEXTHOP, NLM_F_DUMP, nhmsg{}}, next_hop_from);
}

result<std::vector<mark_rule>> mark_rules(const netns& where) {
  return dump<mark_rule>(where, NETLINK_ROUTE, {RTM_GETRULE, NLM_F_DUMP, fib_rule_hdr{}},
                         mark_rule_from);
}

result<std::vector<neighbour>> permanent_neighbours(const netns& where) {
  return dump<neighbour>(where, NETLINK_ROUTE, {RTM_GETNEIGH, NLM_F_DUMP, ndmsg{}}, neighbour_from);
}

result<std::vector<tunnel_endpoint>> tunnel_endpoints(const netns& where) {
  ndmsg header{};
  header.ndm_family = AF_BRIDGE;
  return dump<tunnel_endpoint>(where, NETLINK_ROUTE, {RTM_GETNEIGH, NLM_F_DUMP, header},
                               tunnel_endpoint_from);
}

arguments route_command(const char* action, const route& what, const std::string& link_name) {
  arguments command{"route", action};
  const auto add = [&](const char* keyword, unsigned number) {
    if (number != 0) command.insert(command.end(), {keyword, std::to_string(number)});
  };
  if (what.is_unreachable) command.emplace_back("unreachable");
  command.push_back(what.destination.text());
  if (what.gateway) command.insert(command.end(), {"via", what.gateway->text()});
  if (what.link_index != 0) command.insert(command.end(), {"dev", link_name});
  add("nhid", what.next_hop);
  add("table", what.table);
  add("metric", what.metric);
  add("proto", what.protocol);
  return command;
}

}  // namespace muster::host_net
