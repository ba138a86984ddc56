#include "actors/networks/host/instance_reservations.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/networks/rules/router_routes.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/state/networks/leases.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/network_kinds.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <net/if.h>
#include <unistd.h>

namespace muster::networks {

namespace {

using link_routes = std::map<net::prefix, std::string>;

void add_ranges(link_routes& to, const std::string& ranges, const std::string& link) {
  for (const auto& range : units::words(ranges))
    if (const auto parsed = net::prefix::parse_route(range)) to.try_emplace(parsed->subnet(), link);
}

/// Adds the routes of an instance's veth NICs. They lead to the NIC's bridge, or to its host-side
/// interface if it has no bridge.
void add_routes_of(const instances::container& c, link_routes& to) {
  for (const auto& n : c.nics)
    if (n.type == instances::nic_type::veth && (n.is_connected || !n.link.empty()))
      for (const auto& route : n.routes)
        to.try_emplace(route.subnet(), n.link.empty() ? n.host_name : n.link);
}

}  // namespace

status instance_reservations::reconcile(const acting_member& me, bool is_whole) {
  if (me.view->applied() != seen_) read_records(me, is_whole);
  return reconcile_routes();
}

void instance_reservations::read_records(const acting_member& me, bool is_whole) {
  std::set<std::string> files;
  std::set<std::string> links;
  link_routes routes;
  const auto existing = instances::all_reservation_files(data_dir_);
  const auto changed_after = std::exchange(changes_seen_, me.view->applied());
  for (const auto& i : me.view->referring<instance>(by_id(table::member, me.self))) {
    if (i.owner != me.self || (!is_whole && i.head.modified <= changed_after)) continue;
    const auto c = instances::container_of(*me.view, i, data_dir_);
    // Do not write DHCP reservations while a NIC on an overlay network has no address lease in this
    // view of the cluster state. A concurrent start of the instance may have leased and reserved an
    // address since the view was taken.
    const auto is_veth = [](const instances::nic& n) {
      return n.type == instances::nic_type::overlay;
    };
    if (std::none_of(c.nics.begin(), c.nics.end(), is_veth) || state::has_leases(*me.view, i))
      instances::reserve(c, existing);
    for (auto& file : instances::reservation_files(c)) files.insert(std::move(file));
    add_routes_of(c, routes);
  }
  if (!is_whole) return;
  seen_ = me.view->applied();
  remove_orphans(files);
  for (const auto& n : me.view->all<network>()) {
    if (kind_of_network(n.type).nictype != "bridged" || n.across.is_pending) continue;
    links.insert(n.name);
    for (const char* key : {"ipv4.routes", "ipv6.routes"})
      add_ranges(routes, value_in(n.config, key), n.name);
  }
  for (const auto& [range, link] : routes) links.insert(link);
  routes_ = std::move(routes);
  links_ = std::move(links);
}

/// Removes DHCP reservation files that were unused in two consecutive passes. One pass is not
/// enough, because a file may be newer than the cluster state of that pass.
void instance_reservations::remove_orphans(const std::set<std::string>& wanted) {
  std::set<std::string> now;
  for (auto& file : instances::all_reservation_files(data_dir_)) {
    if (wanted.contains(file)) continue;
    if (strays_.contains(file))
      instances::drop_reservation(data_dir_, file);
    else
      now.insert(std::move(file));
  }
  strays_ = std::move(now);
  if (!strays_.empty()) seen_ = {};  // make the next pass check the unused files again
}

/// Updates the routes to instances. Routes that muster did not add are never replaced.
status instance_reservations::reconcile_routes() const {
  // This marker file says that routes may exist, possibly from an earlier run of musterd.
  const auto mark = data_dir_ + paths::routes;
  const bool is_marked = ::access(mark.c_str(), F_OK) == 0;
  if (routes_.empty() && (!is_marked || !seen_)) return ok();
  MUSTER_TRY(is_marked ? ok() : storage::write_passing_file(mark, {}));
  const auto actual = host_net::routes({});
  MUSTER_TRY(actual);
  status all = ok();
  const auto change = [&](const char* action, const host_net::route& route,
                          const std::string& link) {
    if (auto done = host_net::run_ip({}, host_net::route_command(action, route, link)); !done)
      all = fail(errc::refused, std::string("Failed to ") + action + " the route to " +
                                    route.destination.text() + " via " + link + ": " +
                                    done.error().detail);
  };
  auto missing = routes_;
  for (const auto& route : *actual) {
    char link[IF_NAMESIZE] = "";
    if (route.protocol != route_protocol || route.table != host_net::main_table || route.gateway ||
        !::if_indextoname(route.link_index, link) || !links_.contains(link))
      continue;
    if (const auto at = missing.find(route.destination); at != missing.end() && at->second == link)
      missing.erase(at);
    else
      change("delete", route, link);
  }
  for (const auto& [destination, link] : missing)
    if (const auto index = ::if_nametoindex(link.c_str()); index != 0)
      change("add", {.destination = destination, .link_index = index, .protocol = route_protocol},
             link);
  if (routes_.empty() && all) ::unlink(mark.c_str());
  return all;
}

}  // namespace muster::networks
