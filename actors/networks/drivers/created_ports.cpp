#include "actors/networks/drivers/created_ports.hpp"

#include "actors/host/net/links.hpp"
#include "actors/host/net/routes.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>
#include <net/if.h>

namespace muster::networks {

namespace {

/// Returns the interface of the preferred default route; empty if there is none.
result<std::string> default_interface(int family) {
  auto routes = host_net::routes({});
  MUSTER_TRY(routes);
  std::ranges::stable_sort(*routes, {}, &host_net::route::metric);
  char name[IF_NAMESIZE] = "";
  for (const auto& route : *routes)
    if (route.table == host_net::main_table && route.destination == net::prefix{{family}, 0} &&
        ::if_indextoname(route.link_index, name))
      break;
  return std::string(name);
}

result<host_net::arguments> tunnel_definition(const net::bridge_tunnel& tunnel, unsigned mtu) {
  const auto destination = tunnel.remote.value_or(tunnel.group);
  host_net::arguments all{"mtu", std::to_string(mtu), "type"};
  if (tunnel.is_gre)
    all.emplace_back(destination.is_v4() ? "gretap" : "ip6gretap");
  else
    all.insert(all.end(),
               {"vxlan", "id", std::to_string(tunnel.id), "dstport", std::to_string(tunnel.port)});
  all.insert(all.end(), {tunnel.remote ? "remote" : "group", destination.text()});
  if (tunnel.local) all.insert(all.end(), {"local", tunnel.local->text()});
  if (tunnel.ttl || !tunnel.remote)
    all.insert(all.end(), {"ttl", std::to_string(tunnel.ttl.value_or(1))});
  if (tunnel.remote && !tunnel.interface) return all;
  const auto interface =
      tunnel.interface ? tunnel.interface->text() : default_interface(destination.family);
  MUSTER_TRY(interface);
  if (interface->empty())
    return fail(errc::refused,
                "The host has no default route for the multicast tunnel: set tunnel." +
                    tunnel.name + ".interface");
  all.insert(all.end(), {"dev", *interface});
  return all;
}

host_net::arguments vlan_definition(const std::string& parent, unsigned id) {
  return {"link", parent, "type", "vlan", "id", std::to_string(id)};
}

bool is_defined_vlan(const host_net::link& link, const host_net::arguments& definition) {
  char parent[IF_NAMESIZE] = "";
  return link.kind == "vlan" && ::if_indextoname(link.peer, parent) &&
         vlan_definition(parent, link.tag) == definition;
}

/// Names the interface last, so that a crash cannot leave it with its name but without its alias.
status create_marked_link(const std::string& name, const std::string& alias,
                          const host_net::arguments& definition) {
  const auto unmarked = "mu" + sha256_hex(alias + name).substr(0, 10);
  const auto create = [&]() -> status {
    if (::if_nametoindex(unmarked.c_str()) == 0)
      MUSTER_TRY(host_net::add_link({}, unmarked, definition));
    MUSTER_TRY(host_net::set_link({}, unmarked, {"alias", alias, "name", name}));
    return definition.front() == "link" ? host_net::set_link({}, definition[1], {"up"}) : ok();
  };
  const auto done = create();
  if (done) return ok();
  return fail(errc::refused,
              "Failed to create the bridge port " + in_quotes(name) + ": " + done.error().detail);
}

}  // namespace

result<port_definitions> defined_ports(const std::string& bridge,
                                       const net::network_config& config) {
  port_definitions all;
  for (const auto& vlan : config.external_vlans)
    all[vlan.name] = vlan_definition(vlan.parent.text(), vlan.id);
  for (const auto& tunnel : config.tunnels) {
    const auto name = net::interface_name::parse(bridge + "-" + tunnel.name);
    if (!name)
      return fail(errc::refused, "The interface name " + in_quotes(bridge + "-" + tunnel.name) +
                                     " exceeds 15 characters: shorten the name of the tunnel");
    auto definition = tunnel_definition(tunnel, *config.mtu);
    MUSTER_TRY(definition);
    all[*name] = *std::move(definition);
  }
  return all;
}

status reconcile_created_port(const std::string& mark, const net::interface_name& name,
                              const port_definitions& wanted) {
  const auto link = host_net::link_named({}, name.text());
  MUSTER_TRY(link);
  const bool is_own = *link && (*link)->alias.starts_with(mark + "/");
  const auto definition = wanted.find(name);
  if (definition == wanted.end()) return is_own ? host_net::delete_link({}, name.text()) : ok();
  std::string text;
  for (const auto& word : definition->second) text += word + " ";
  const auto alias = mark + "/" + sha256_hex(text).substr(0, 16);
  if (*link && ((*link)->alias == alias || is_defined_vlan(**link, definition->second)))
    return ok();
  if (*link && !is_own)
    return fail(errc::refused, "Network interface " + in_quotes(name.text()) +
                                   " already exists: choose another name for the port");
  MUSTER_TRY(is_own ? host_net::delete_link({}, name.text()) : ok());
  return create_marked_link(name.text(), alias, definition->second);
}

}  // namespace muster::networks
