#include "actors/networks/drivers/overlay_router.hpp"

#include "actors/networks/rules/dnsmasq_arguments.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

bool is_kernel_address(const host_net::link& on, const net::address& address) {
  return net::reserved_use(net::range::of(address)) == "loopback" ||
         (on.hwaddr && address == net::eui64(*net::prefix::parse("fe80::/64"), *on.hwaddr));
}

/// Creates or updates the interface "gw0", a bridge without ports that carries the gateway's
/// addresses.
status set_gateway_link(const overlay_router& router) {
  const auto loopback = host_net::link_named(router.space, "lo");
  const auto gateway = host_net::link_named(router.space, "gw0");
  if (!loopback || !gateway) return loopback ? gateway.error() : loopback.error();
  const auto& config = router.model.config;
  const auto mtu = config.mtu.value_or(default_overlay_mtu);
  host_net::batch commands;
  if (*loopback && !(*loopback)->is_up) commands.add({"link", "set", "dev", "lo", "up"});
  if (!*gateway) commands.add({"link", "add", "dev", "gw0", "type", "bridge"});
  const bool has_other_hwaddr = config.hwaddr && (!*gateway || (*gateway)->hwaddr != config.hwaddr);
  // Take the interface down, so that it gets its new link-local address when it comes up.
  if (has_other_hwaddr) {
    commands.add({"link", "set", "dev", "gw0", "down"});
    commands.add({"link", "set", "dev", "gw0", "address", config.hwaddr->text()});
  }
  if (!*gateway || has_other_hwaddr || !(*gateway)->is_up || (*gateway)->mtu != mtu)
    commands.add({"link", "set", "dev", "gw0", "mtu", std::to_string(mtu), "up"});
  return commands.run(router.space);
}

/// Adds the routes to this member's running NICs that are missing in the overlay network's router.
/// The routes are added when a NIC is plugged in, but may have been lost since.
status restore_nic_routes(const overlay_router& router,
                          const std::vector<host_net::route>& actual) {
  const bool has_ipv6 = host_net::has_ipv6();
  std::set<net::prefix> routed;
  for (const auto& one : actual)
    if (one.table == host_net::main_table && !one.is_unreachable) routed.insert(one.destination);
  const auto mtu = std::to_string(router.model.config.mtu.value_or(default_overlay_mtu));
  host_net::batch commands;
  for (const auto& port : router.model.ports) {
    if (port.owner != router.model.self || port.interfaces.empty()) continue;
    const auto& name = port.interfaces.front().text();
    std::vector<host_net::arguments> missing;
    for (const auto& address : port.addresses) {
      if (!address.is_v4() && !has_ipv6) continue;
      if (!routed.contains(net::prefix::of(address)))
        missing.push_back({"route", "replace", address.text(), "dev", name, "mtu", mtu});
      for (const auto& subnet : port.routes)
        if (subnet.host.family == address.family && !routed.contains(subnet))
          missing.push_back(
              {"route", "replace", subnet.text(), "via", address.text(), "dev", name, "onlink"});
    }
    const auto link = missing.empty() ? std::optional<host_net::link>{}
                                      : host_net::link_named(router.space, name);
    MUSTER_TRY(link);
    if (!*link || !(*link)->is_up) continue;  // the instance does not run
    for (const auto& command : missing) commands.add(command);
  }
  return commands.run(router.space);
}

}  // namespace

void set_addresses(host_net::batch& commands, const std::vector<host_net::link_address>& actual,
                   const host_net::link& on, const std::vector<net::prefix>& wanted,
                   const host_net::arguments& options) {
  std::set<net::prefix> present;
  for (const auto& [index, address] : actual) {
    if (index != on.index || is_kernel_address(on, address.host)) continue;
    if (std::find(wanted.begin(), wanted.end(), address) != wanted.end())
      present.insert(address);
    else
      commands.add({"addr", "del", address.text(), "dev", on.name});
  }
  for (const auto& address : wanted) {
    if (present.contains(address) || (!address.host.is_v4() && !host_net::has_ipv6())) continue;
    host_net::arguments add{"addr", "replace", address.text(), "dev", on.name};
    if (!address.host.is_v4()) add.emplace_back("nodad");
    if (net::reserved_use(address.addresses()).empty())
      add.insert(add.end(), options.begin(), options.end());
    commands.add(add);
  }
}

status reconcile_gateway(const overlay_router& router) {
  MUSTER_TRY(enable_routing(router.space));
  MUSTER_TRY(set_gateway_link(router));
  const auto gateway = host_net::link_named(router.space, "gw0");
  const auto addresses = host_net::addresses(router.space);
  if (!gateway || !addresses) return gateway ? addresses.error() : gateway.error();
  if (!*gateway) return fail(errc::refused, "The gateway's interface was deleted meanwhile");
  const auto& config = router.model.config;
  std::vector<net::prefix> wanted;
  if (config.ipv4.gateway) wanted.push_back(*config.ipv4.gateway);
  if (config.ipv6.gateway)
    wanted.insert(wanted.end(), {*config.ipv6.gateway, *net::prefix::parse("fe80::1/64")});
  host_net::batch commands;
  set_addresses(commands, *addresses, **gateway, wanted, {"noprefixroute"});
  return commands.run(router.space);
}

status reconcile_routes(const overlay_router& router, std::set<host_net::route>& applied) {
  const auto out = host_net::link_named(router.space, "out0");
  const auto tunnel = host_net::link_named(router.space, "tun0");
  if (!out || !tunnel) return out ? tunnel.error() : out.error();
  const router_links indexes{*out ? (*out)->index : 0, *tunnel ? (*tunnel)->index : 0};
  const auto wanted = router_routes(router.model, uplink_of(router.data_dir, router.model.row),
                                    indexes, host_net::has_ipv6());
  const auto is_of_nic = [&](const host_net::route& one) {
    return one.link_index != 0 && one.link_index != indexes.uplink &&
           one.link_index != indexes.tunnel;
  };
  status done = ok();
  // Try twice, because an instance that starts or stops meanwhile can make a command fail.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto actual = host_net::routes(router.space);
    MUSTER_TRY(actual);
    const auto changes = compare_routes(*actual, wanted, applied, is_of_nic);
    host_net::batch commands;
    for (const auto& one : changes.to_replace) {
      auto command = host_net::route_command("replace", one, "out0");
      // "onlink" is needed because the route to the uplink's own subnet may be missing too.
      if (one.gateway) command.emplace_back("onlink");
      commands.add(command);
    }
    for (const auto& one : changes.to_delete)
      commands.add(
          host_net::route_command("del", one, one.link_index == indexes.uplink ? "out0" : "tun0"));
    const auto apply = [&]() -> status {
      MUSTER_TRY(commands.run(router.space));
      return restore_nic_routes(router, *actual);
    };
    done = apply();
    if (done) break;
  }
  if (done) applied = {wanted.begin(), wanted.end()};
  return done;
}

status enable_routing(const host_net::netns& space) {
  return space.enter([]() -> status {
    for (const auto& [name, value] :
         {std::pair{"ipv4/ip_forward", "1"}, std::pair{"ipv4/conf/all/rp_filter", "0"},
          std::pair{"ipv4/conf/default/rp_filter", "0"}, std::pair{"ipv6/conf/all/forwarding", "1"},
          std::pair{"ipv6/conf/default/accept_dad", "0"}}) {
      if (std::string_view(name).starts_with("ipv6") && !host_net::has_ipv6()) continue;
      MUSTER_TRY(host_net::set_sysctl({}, name, value));
    }
    return ok();
  });
}

}  // namespace muster::networks
