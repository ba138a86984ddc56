#include "actors/networks/instance_places.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/instances/devices/reservations.hpp"
#include "actors/instances/instances_actor.hpp"
#include "actors/networks/rules/mesh_ways.hpp"
#include "actors/state/networks/leases.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/network_kinds.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::networks {

namespace {

using namespace std::chrono_literals;
constexpr auto route_time_max = 10s;

void add_ranges(string_map& to, const std::string& ranges, const std::string& link) {
  for (auto& range : units::words(ranges)) to.try_emplace(std::move(range), link);
}

/// What leads to bridges and to interfaces on them, or to the end of one that has a link of its
/// own.
void add_routes_of(const instances::container& c, string_map& to) {
  for (const auto& n : c.nics)
    if (n.type == "veth") add_ranges(to, n.routes, n.link.empty() ? n.host_name : n.link);
}

}  // namespace

status instance_places::follow(const acting_member& me, bool is_whole) {
  const auto now = me.view->applied();
  if (now == seen_) return ok();
  std::set<std::string> files;
  std::set<std::string> links;
  string_map routes;
  for (const auto& i : me.view->referring<instance>(by_id(table::member, me.self))) {
    if (i.owner != me.self || (!is_whole && i.head.modified <= seen_)) continue;
    const auto c = instances::container_of(*me.view, i, data_dir_);
    // Its start may have taken an address, and written that, since these records were read.
    const auto is_wire = [](const instances::nic& n) { return n.type == instances::wire_type; };
    if (std::none_of(c.nics.begin(), c.nics.end(), is_wire) || state::has_leases(*me.view, i))
      instances::reserve(c);
    for (auto& file : instances::reservation_files(c)) files.insert(std::move(file));
    add_routes_of(c, routes);
  }
  if (!is_whole) return ok();
  seen_ = now;
  drop_strays(files);
  for (const auto& n : me.view->all<network>()) {
    if (kind_of_network(n.type).nictype != "bridged" || n.across.is_pending) continue;
    links.insert(n.name);
    for (const char* key : {"ipv4.routes", "ipv6.routes"})
      add_ranges(routes, value_in(n.config, key), n.name);
  }
  for (const auto& [range, link] : routes) links.insert(link);
  auto led = follow_routes(routes, links);
  if (!led) seen_ = {};  // it is tried again
  return led;
}

/// One that was made since these records were read is wanted at the next look.
void instance_places::drop_strays(const std::set<std::string>& wanted) {
  std::set<std::string> now;
  for (auto& file : instances::all_reservation_files(data_dir_)) {
    if (wanted.contains(file)) continue;
    if (strays_.contains(file))
      instances::drop_reservation(data_dir_, file);
    else
      now.insert(std::move(file));
  }
  strays_ = std::move(now);
  if (!strays_.empty()) seen_ = {};  // they are looked at again
}

/// Nothing that others have made is replaced.
status instance_places::follow_routes(const string_map& wanted,
                                      const std::set<std::string>& links) {
  const auto mark = data_dir_ + "/networks/.routes";  // also of an earlier run
  if (wanted.empty() && ::access(mark.c_str(), F_OK) != 0) return ok();
  if (!wanted.empty())
    if (auto noted = storage::write_passing_file(mark, {}); !noted) return noted;
  string_map has;
  for (const char* family : {"-4", "-6"})
    if (const auto shown = instances::run_program(
            {"ip", family, "route", "show", "proto", own_protocol}, route_time_max))
      has.merge(links_in(*shown));
  status all = ok();
  const auto change = [](const char* how, const std::string& range, const std::string& link) {
    return instances::run({"ip", "route", how, range, "dev", link, "proto", own_protocol});
  };
  for (const auto& [range, link] : has)
    if (links.contains(link) && value_in(wanted, range) != link)
      (void)change("del", range, link).ok();
  for (const auto& [range, link] : wanted)
    if (value_in(has, range) != link && instances::is_link(link))
      if (auto made = change("add", range, link); !made)
        all = fail(errc::refused,
                   "no route to " + range + " by " + link + ": " + made.error().detail);
  if (wanted.empty()) ::unlink(mark.c_str());
  return all;
}

}  // namespace muster::networks
