#include "actors/networks/health/health_watch.hpp"
#include "actors/node/node.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/port_mappings.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "http/resources/networks/named_objects.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"

/// The routes for network forwards and load balancers, which pass traffic from external addresses
/// to instances.
namespace muster::http {

namespace {

/// Writes the field "held_by": the online members that answer for the listen address.
void write_serving_members(json_writer& w, const state_view& s, const object& service) {
  const auto on = s.get(parent_of(service));
  if (const auto uplink = state::uplink_network_of(s, std::get<network>(*on))) {
    const auto gateway = s.row<member>({}, {uplink->gateway.value});
    w.field("held_by", gateway ? std::vector{gateway->name} : std::vector<std::string>{});
    return;
  }
  const auto address = net::address::parse(name_of(service));
  w.field("held_by", address ? state::members_serving(state::member_hosts(s), *address)
                             : std::vector<std::string>{});
}

void write_ports(json_writer& w, const network_forward& f) {
  w.key("ports").begin_array();
  for (const auto& p : f.ports) {
    w.begin_object().field("description", p.description).field("protocol", p.protocol);
    w.field("listen_port", p.listen_port).field("target_port", p.target_port);
    w.field("target_address", p.target_address).field("snat", p.snat).end_object();
  }
  w.end_array();
}

void read_ports(const json_object& body, network_forward& f, bool keeps_omitted) {
  if (!keeps_omitted || body.has("ports")) f.ports.clear();
  for (const auto& one : body.objects("ports").value_or(std::vector<json_object>{}))
    f.ports.push_back({one.text("protocol"), one.text("listen_port"), one.text("target_address"),
                       one.text("target_port"), one.text("description"), one.flag("snat")});
}

/// Assigns a new forward on a bridge to one member: the request's target, or else this member. A
/// forward on a cluster-wide network has no member.
status assign_forward_member(api& a, const request& r, const state_view& s, network_forward& f) {
  const auto n = s.row<network>(f.home, {f.head.project.value});
  if (!n || kind_of_network(n->type).is_cluster_wide || !a.server().is_clustered()) return ok();
  const auto target = r.parameter("target");
  const auto named = s.by_name<member>({}, target);
  if (!target.empty() && !named) return fail(errc::not_found, "Cluster member not found");
  f.location = named ? named->id() : a.server().self();
  return ok();
}

const object_kind<network_forward> forward_kind{
    .title = "Network forward",
    .key = "listen_address",
    .path_parameter = "address",
    .scope = scope_of_network,
    .write = write_ports,
    .read = read_ports,
    .write_more =
        [](json_writer& w, const state_view& s, const network_forward& f, const caller&) {
          const auto at = s.row<member>({}, {f.location.value});
          w.field("location", at ? at->name : "");
          write_serving_members(w, s, f);
        },
    .apply_defaults = assign_forward_member};

void write_balancer(json_writer& w, const load_balancer& b) {
  w.key("backends").begin_array();
  for (const auto& one : b.backends) {
    w.begin_object().field("name", one.name).field("description", one.description);
    w.field("target_address", one.target_address).field("target_port", one.target_port);
    w.end_object();
  }
  w.end_array().key("ports").begin_array();
  for (const auto& p : b.ports) {
    w.begin_object().field("description", p.description).field("protocol", p.protocol);
    w.field("listen_port", p.listen_port).field("target_backend", p.backends).end_object();
  }
  w.end_array();
}

void read_balancer(const json_object& body, load_balancer& b, bool keeps_omitted) {
  if (!keeps_omitted || body.has("backends")) b.backends.clear();
  if (!keeps_omitted || body.has("ports")) b.ports.clear();
  for (const auto& one : body.objects("backends").value_or(std::vector<json_object>{}))
    b.backends.push_back({one.text("name"), one.text("description"), one.text("target_address"),
                          one.text("target_port")});
  for (const auto& one : body.objects("ports").value_or(std::vector<json_object>{}))
    b.ports.push_back({one.text("description"), one.text("protocol"), one.text("listen_port"),
                       one.list("target_backend").value_or(std::vector<std::string>{})});
}

const object_kind<load_balancer> balancer_kind{
    .title = "Network load balancer",
    .key = "listen_address",
    .path_parameter = "address",
    .scope = scope_of_network,
    .write = write_balancer,
    .read = read_balancer,
    .write_more = [](json_writer& w, const state_view& s, const load_balancer& b, const caller&) {
      w.field("location", "");
      write_serving_members(w, s, b);
    }};

/// Responds with the health of a load balancer's backends, as this member sees it.
response show_health(api& a, const request& r, const state_view& s) {
  const auto at = scope_of_network(s, r);
  if (!at) return error(at.error());
  const auto b = s.by_name<load_balancer>(at->within, r.found.at("address"));
  const auto n = s.row<network>(at->home, {at->within.value});
  if (!b || !n) return error(404, "Network load balancer not found");
  json_writer w;
  w.begin_object().key("backend_health").begin_object();
  const auto& data_dir = a.server().data_dir();
  const auto found = networks::read_health_results(networks::health_file(data_dir));
  const auto router = instances::router_of(data_dir, local_network_name(*n));
  const auto whole = with_replicas(s, *b);
  const auto published = state::parse_published(whole, networks::is_health_checked(*b));
  if (!published) return error(published.error());
  const bool has_replicas = std::any_of(b->backends.begin(), b->backends.end(), names_application);
  for (const auto& one : whole.backends) {
    if (!has_replicas && !units::is_true(value_in(b->config, "healthcheck"))) break;
    w.key(has_replicas ? one.name + " " + one.target_address : one.name)
        .begin_object()
        .field("address", one.target_address)
        .key("ports")
        .begin_array();
    for (const auto& p : published->ports)
      for (const auto& to : p.targets) {
        if (to.address != net::address::parse(one.target_address)) continue;
        const auto protocol = net::text_of(p.protocol);
        const auto is = found.find({router, protocol + " " + to.text()});
        w.begin_object().field("protocol", protocol);
        w.field("port", static_cast<std::int64_t>(to.port));
        w.field("status", is == found.end() ? "unknown" : is->second).end_object();
      }
    w.end_array().end_object();
  }
  return sync(w.end_object().end_object().take());
}

}  // namespace

void add_forward_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/networks/{name}/load-balancers/{address}/state",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return show_health(a, r, s);
             }));
  add_named_objects(routes, a, balancer_kind, "/1.0/networks/{name}/load-balancers", false);
  add_named_objects(routes, a, forward_kind, "/1.0/networks/{name}/forwards", false);
}

}  // namespace muster::http
