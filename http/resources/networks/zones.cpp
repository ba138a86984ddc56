#include "actors/state/networks/zones.hpp"

#include "actors/node/node.hpp"
#include "http/resources/networks/named_objects.hpp"
#include "schemas/projects.hpp"

/// The routes for network zones and their user-defined DNS records.
namespace muster::http {

namespace {

const object_kind<network_zone> zone_kind{
    .title = "Network zone",
    .scope = [](const state_view& s,
                const request& r) { return scope_in_project(s, r, "networks.zones"); },
    .shown_config =
        [](const state_view& s, const network_zone& z, const caller& who) {
          auto config = z.config;
          // Hide the peers' keys from other projects, because a key gives access to the whole zone.
          if (!who.sees(project_name(s, z.head.project)))
            std::erase_if(config, [](const auto& item) {
              return item.first.starts_with("peers.") && item.first.ends_with(".key");
            });
          return config;
        },
    .write_more =
        [](json_writer& w, const state_view& s, const network_zone& z, const caller& who) {
          std::vector<std::string> urls;
          for (const auto& n : state::networks_in(s, z)) urls.push_back(state::path_of(s, n));
          w.field("used_by", who.seen_of(std::move(urls)));
          w.field("project", project_name(s, z.head.project));
        }};

result<object_scope> scope_in_zone(const state_view& s, const request& r) {
  const auto z =
      s.by_name<network_zone>(api::project_of(s, r, "networks.zones"), r.found.at("zone"));
  if (!z) return fail(errc::not_found, "Network zone not found");
  return object_scope{{z->head.id.value}, z->head.project};
}

const object_kind<zone_record> record_kind{
    .title = "Network zone record",
    .path_parameter = "record",
    .scope = scope_in_zone,
    .write =
        [](json_writer& w, const zone_record& r) {
          w.key("entries").begin_array();
          for (const auto& e : r.entries)
            w.begin_object()
                .field("type", e.type)
                .field("ttl", e.ttl)
                .field("value", e.value)
                .end_object();
          w.end_array();
        },
    .read =
        [](const json_object& body, zone_record& r, bool keeps_omitted) {
          if (!keeps_omitted || body.has("entries")) r.entries.clear();
          for (const auto& one : body.objects("entries").value_or(std::vector<json_object>{}))
            r.entries.push_back(
                {one.text("type"), one.text("value"),
                 static_cast<std::uint64_t>(std::max<std::int64_t>(one.number("ttl"), 0))});
        }};

}  // namespace

void add_zone_routes(router& routes, api& a) {
  add_named_objects(routes, a, zone_kind, "/1.0/network-zones", false);
  add_named_objects(routes, a, record_kind, "/1.0/network-zones/{zone}/records", false);
}

}  // namespace muster::http
