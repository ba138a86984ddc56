#include "actors/state/lifecycle.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/spreads/leases.hpp"
#include "schemas/expanded.hpp"
#include "schemas/net/uplink_config.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/projects.hpp"

#include <set>

/// The route /1.0/network-allocations, which lists the addresses in use on all networks.
namespace muster::http {

namespace {

struct allocations {
  const network& of;
  std::vector<std::string> objects{};

  void add(const std::string& address, const std::string& user, const char* type,
           const std::string& hwaddr = {}) {
    const bool is_v6 = address.find(':') != std::string::npos;
    const bool is_own = std::string_view(type) == "network";
    const auto bits = is_own ? "" : is_v6 ? "/128" : "/32";
    const bool has_nat = (is_own || std::string_view(type) == "instance") &&
                         units::is_true(value_in(of.config, is_v6 ? "ipv6.nat" : "ipv4.nat"));
    json_writer w;
    w.begin_object().field("addresses", address + bits).field("used_by", user);
    w.field("type", type).field("hwaddr", hwaddr).field("nat", has_nat);
    objects.push_back(w.field("network", of.name).end_object().take());
  }
};

/// Returns the URLs of the instances on the network, by the MAC addresses of their NICs.
string_map users_by_hwaddr(const state_view& s, const network& n) {
  string_map all;
  const auto look = [&](const instance& i) {
    for (const auto& nic :
         instances::nics_of(s, expand(s, i).devices, i.uuid, i.owner, i.head.project))
      if (nic.link == local_network_name(n))
        all[text_rules::lower(nic.hwaddr)] = state::path_of(s, i);
  };
  each_user_of(s, {table::network, n.name}, look);
  each_user_of(s, by_link(n.name), look);
  return all;
}

std::vector<std::string> allocations_of(api& a, const state_view& s, const network& n) {
  allocations all{n};
  const auto own = state::path_of(s, n);
  for (const char* key : {"ipv4.address", "ipv6.address"})
    if (const auto address = value_in(n.config, key); address.find('/') != std::string::npos)
      all.add(address, own, "network");
  for (const int family : {4, 6})
    if (const auto address = value_in(n.config, net::outside_address_key(family)); !address.empty())
      all.add(address, own, "uplink");
  const auto users = users_by_hwaddr(s, n);
  const auto leases = json_object::parse("{\"all\":" + leases_everywhere(a, s, n) + "}");
  std::set<std::string> seen;
  if (leases)
    for (const auto& l : leases->objects("all").value_or(std::vector<json_object>{}))
      if (const auto user = users.find(text_rules::lower(l.text("hwaddr")));
          user != users.end() && seen.insert(l.text("address") + user->second).second)
        all.add(l.text("address"), user->second, "instance", l.text("hwaddr"));
  for (const auto& f : s.all<network_forward>(project_id{n.head.id.value}))
    all.add(f.name, state::path_of(s, f), "network-forward");
  for (const auto& b : s.all<load_balancer>(project_id{n.head.id.value}))
    all.add(b.name, state::path_of(s, b), "network-load-balancer");
  return all.objects;
}

response list_allocations(api& a, const request& r, const state_view& s) {
  std::vector<std::string> objects;
  const auto who = a.caller_of(r);
  for (const auto& n : s.all<network>()) {
    if (n.across.is_pending) continue;
    if (!r.asks("all-projects") &&
        find_network(s, api::project_of(s, r, ""), n.name).value_or(network{}).head.id != n.head.id)
      continue;
    for (auto& one : allocations_of(a, s, n)) {
      const auto user = json_at(one, "used_by").value_or("");
      if (!who.seen_of({user}).empty()) objects.push_back(std::move(one));
    }
  }
  const auto list = filtered_list(r, objects);
  return list ? sync(*list) : error(list.error());
}

}  // namespace

void add_allocation_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/network-allocations",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return list_allocations(a, r, s);
             }));
}

}  // namespace muster::http
