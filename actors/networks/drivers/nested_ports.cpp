#include "actors/networks/drivers/nested_ports.hpp"

#include "actors/host/instance_devices/interfaces.hpp"
#include "actors/host/net/links.hpp"
#include "actors/host/net/programs.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"

namespace muster::networks {

namespace {

/// Returns an alias that changes with every setting of the interface.
std::string nested_alias(const network_model& model, const network_port& port) {
  auto text = port.nested->interface + " " + std::to_string(port.nested->vlan) + " " +
              port.nested->hwaddr.text() + " " + value_in(model.row.config, "bridge.hwaddr") + " " +
              value_in(model.row.config, "bridge.mtu");
  for (const auto& range : port.ranges()) text += " " + range.text();
  return "nested:" + sha256_hex(text);
}

/// Sets the alias last, so that an unfinished interface is replaced.
status configure_nested_port(const overlay_router& router, const network_port& port) {
  const auto& name = port.interfaces.front().text();
  for (const auto& [setting, value] : {std::pair{"ipv4/conf/" + name + "/proxy_arp", "1"},
                                       {"ipv4/neigh/" + name + "/proxy_delay", "0"}})
    MUSTER_TRY(host_net::set_sysctl(router.space, setting, value));
  host_net::batch commands;
  if (const auto& gateway = router.model.config.hwaddr)
    commands.add({"link", "set", "dev", name, "address", gateway->text()});
  commands.add({"link", "set", "dev", name, "up"});
  commands.add({"addr", "add", "127.0.0.2/32", "dev", name});  // dnsmasq needs an address for TCP
  for (const auto& address : port.addresses)
    if (address.is_v4() || host_net::has_ipv6())
      commands.add({"neigh", "replace", address.text(), "lladdr", port.nested->hwaddr.text(), "dev",
                    name, "nud", "permanent"});
  commands.add({"link", "set", "dev", name, "alias", nested_alias(router.model, port)});
  return commands.run(router.space);
}

status create_nested_port(const overlay_router& router, const network_port& port) {
  const host_net::netns outer(instances::router_of(router.data_dir, port.nested->network));
  const auto is_parent_up = [&] {
    const auto parent = instances::read_interface(outer, port.nested->interface);
    return parent && parent->is_up;
  };
  if (!is_parent_up()) return ok();
  const auto vlan = std::to_string(port.nested->vlan);
  const auto create = [&]() -> status {
    MUSTER_TRY(host_net::add_link(outer, port.interfaces.front().text(),
                                  {"link", port.nested->interface, "netns", router.space.file(),
                                   "type", "vlan", "id", vlan}));
    return configure_nested_port(router, port);
  };
  const auto done = create();
  if (done || !is_parent_up()) return ok();  // the instance may have stopped meanwhile
  return fail(errc::refused,
              "Failed to create VLAN " + vlan +
                  " for a nested NIC, which needs the kernel module 8021q: " + done.error().detail);
}

}  // namespace

status reconcile_nested_ports(const overlay_router& router) {
  std::map<std::string, const network_port*> missing;
  for (const auto& port : router.model.ports)
    if (port.nested && port.owner == router.model.self && !port.interfaces.empty())
      missing[port.interfaces.front().text()] = &port;
  const auto links = host_net::links(router.space);
  MUSTER_TRY(links);
  for (const auto& link : *links) {
    if (link.kind != "vlan") continue;
    const auto at = missing.find(link.name);
    if (at != missing.end() && link.is_up && link.alias == nested_alias(router.model, *at->second))
      missing.erase(at);
    else
      MUSTER_TRY(instances::delete_interface(router.space, link.name));
  }
  status all = ok();
  for (const auto& [name, port] : missing)
    if (auto created = create_nested_port(router, *port); !created) all = created;
  return all;
}

}  // namespace muster::networks
