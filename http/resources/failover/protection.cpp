#include "actors/node/node.hpp"
#include "actors/workflows/failover/protection_plan.hpp"
#include "http/message/envelope.hpp"
#include "http/resources/failover/selection.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/intent.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"

/// The routes of `muster protect`. They change nothing.
namespace muster::http {

namespace {

response show_protection_plan(api& a, const request& r, const std::string& project,
                              const std::string& name) {
  const auto replicas =
      r.parameter("replicas").empty() ? 0 : units::number(r.parameter("replicas"), replicas_max);
  if (!replicas)
    return error(400, "Invalid number of replicas: the limit is " + std::to_string(replicas_max));
  const auto voters = a.server().voters();
  const auto read = voters ? a.server().read(node::freshness::strict) : voters.error();
  if (!read) return error(read.error());
  const auto& s = *read->state;
  const auto all = selected_instances(s, project, name,
                                      name.empty() ? s.all<instance>() : std::vector<instance>{});
  const auto config =
      all ? failover::plan_cluster_protection(s, voters->size(), *replicas) : all.error();
  if (!config) return error(config.error());
  json_writer w;
  w.begin_object().field("config", *config).key("instances").begin_array();
  for (const auto& i : *all) {
    const auto change = failover::plan_protection(s, i, *replicas, !name.empty());
    w.begin_object().field("name", i.name).field("project", project_name(s, i.head.project));
    w.field("config", change.config).field("new_replicas", change.new_replicas);
    w.field("exemption", change.exemption).field("obstacle", change.obstacle).end_object();
  }
  return sync(w.end_array().end_object().take());
}

response show_replica_size(api& a, const request& r) {
  const auto read = a.server().read(node::freshness::strict);
  const auto i = read ? instance_named(*read->state, r.parameter("project"), r.parameter("name"))
                      : read.error();
  if (!i) return error(i.error());
  if (auto there = a.passed_to_owner(r, *read->state, *i)) return *std::move(there);
  const auto bytes = failover::replica_bytes(a.work(), *read->state, *i);
  return bytes ? sync(json_writer().begin_object().field("bytes", *bytes).end_object().take())
               : error(bytes.error());
}

}  // namespace

void add_protection_routes(router& routes, api& a) {
  routes.add("GET", "/internal/failover/protection", [&a](const request& r, const captures&) {
    return show_protection_plan(a, r, r.parameter("project"), r.parameter("name"));
  });
  routes.add("GET", "/1.0/instances/{name}/protection", [&a](const request& r, const captures& c) {
    if (c.at("name").empty()) return error(404, "Instance not found");
    return show_protection_plan(a, r, api::project_asked(r), c.at("name"));
  });
  routes.add("GET", "/internal/failover/size",
             [&a](const request& r, const captures&) { return show_replica_size(a, r); });
}

}  // namespace muster::http
