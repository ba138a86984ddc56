#include "actors/node/node.hpp"
#include "actors/pools/pool_places.hpp"
#include "actors/state/spreads/pool_health.hpp"
#include "http/resources/metrics/cluster_metrics.hpp"
#include "http/resources/metrics/instance_metrics.hpp"
#include "http/resources/projects/project_usage.hpp"
#include "http/resources/resources.hpp"
#include "schemas/projects.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <ctime>

/// /1.0/metrics, of this member, and whether it is well.
namespace muster::http {

namespace {

/// The instances of this member, by project.
void write_counts(metric_page& page, const state_view& s, member_id self, const caller& who) {
  std::map<std::pair<std::string, std::string>, std::uint64_t> by_project;
  for (const auto& key : s.referrers(by_id(table::member, self), table::instance))
    if (const auto row = s.get(key))
      ++by_project[{project_name(s, key.project), std::get<instance>(*row).type}];
  page.begin({"incus_instances", gauge, "The number of instances."});
  for (const auto& [of, count] : by_project)
    if (!who.is_confined || who.sees(of.first))
      page.line({{"project", of.first}, {"type", of.second}}, count);
}

void write_pools(metric_page& page, api& a, const state_view& s) {
  std::vector<std::pair<metric_labels, storage::disk_space>> all;
  const auto hanging = storage::hanging_pools(a.server().data_dir());
  for (const auto& pool : s.all<storage_pool>()) {
    if (hanging.contains(pool.name)) continue;
    if (const auto disk = keeper::space_of_pool(a.server().data_dir(), pool.name))
      all.emplace_back(metric_labels{{"driver", pool.driver}, {"pool", pool.name}}, *disk);
  }
  page.begin({"incus_storage_pool_size_bytes", gauge,
              "The size of a storage pool's file system on this member."});
  for (const auto& [labels, disk] : all) page.line(labels, disk.total);
  page.begin({"incus_storage_pool_used_bytes", gauge,
              "The used space of a storage pool's file system on this member."});
  for (const auto& [labels, disk] : all) page.line(labels, disk.total - disk.unused);
  page.begin({"muster_storage_pool_healthy", gauge,
              "1 if the pool is available on this member, and is neither degraded nor read-only."});
  for (const auto& pool : s.all<storage_pool>())
    if (!pool.across.is_pending)
      page.line({{"pool", pool.name}},
                std::uint64_t{!hanging.contains(pool.name) &&
                              state::is_pool_healthy(s, a.server().self(), pool) &&
                              a.work().drivers().store->check_pool(pool.name).ok()});
}

std::uint64_t open_warnings(const state_view& s) {
  std::uint64_t count = 0;
  s.each(table::warning, std::nullopt, [&](const object& o) {
    if (std::get<warning>(o).status != warning_status::resolved) ++count;
    return true;
  });
  return count;
}

void write_server(metric_page& page, api& a, const state_view& s, clock::time_point began) {
  const auto up = std::chrono::duration_cast<std::chrono::seconds>(clock::now() - began);
  const std::pair<metric_family, std::uint64_t> all[]{
      {{"incus_operations_total", metric_kind::untyped, "The number of operations."},
       a.server().ops().list().size()},
      {{"incus_warnings_total", metric_kind::untyped, "The number of active warnings."},
       open_warnings(s)},
      {{"incus_uptime_seconds", gauge, "The daemon uptime in seconds."},
       static_cast<std::uint64_t>(up.count())}};
  for (const auto& [what, value] : all) page.begin(what).line({}, value);
  write_pools(page, a, s);
}

/// Returns the caller, confined to the project that the request names if it names one.
caller within_asked_project(const caller& who, const request& r) {
  const auto asked = r.parameter("project");
  if (asked.empty()) return who;
  caller confined{access::restricted, {}, true};
  if (!who.is_confined || who.sees(asked)) confined.projects = {asked};
  return confined;
}

response show_metrics(api& a, const request& r, const state_view& s, clock::time_point began) {
  const auto who = a.caller_of(r);
  metric_page page;
  const auto of_instances = within_asked_project(who, r);
  write_counts(page, s, a.server().self(), of_instances);
  write_instance_metrics(page, a, s, of_instances);
  auto projects = s.all<project>();
  std::erase_if(projects, [&](const project& p) {
    return of_instances.is_confined && !of_instances.sees(p.name);
  });
  write_project_metrics(page, s, projects);
  if (!who.is_confined) {
    write_server(page, a, s, began);
    write_cluster_metrics(page, a, s, r.parameter("project"));
  }
  response answer;
  answer.content_type = "application/openmetrics-text; version=1.0.0; charset=utf-8";
  answer.body = page.take();
  return answer;
}

response told(const std::string& why) {
  response out;
  out.status = why.empty() ? 200 : 503;
  out.content_type = "text/plain; charset=utf-8";
  out.body = (why.empty() ? "ok" : why) + "\n";
  return out;
}

/// Whether clients should be sent here: it has a leader, and its state is good.
std::string unready_reason(api& a) {
  if (!a.is_ready()) return "starting";
  if (const auto why = a.server().barred()) return why->detail;
  const auto running = a.server().now();
  return running && !(*running)->has_leader() ? "the cluster has no leader" : "";
}

}  // namespace

void add_metric_routes(router& routes, api& a) {
  routes.add(
      "GET", "/1.0/metrics",
      a.reading([&a, began = clock::now()](const request& r, const captures&, const state_view& s) {
        return show_metrics(a, r, s, began);
      }));
  routes.add(
      "GET", "/healthz", [](const request&, const captures&) { return told(""); }, pace::quick);
  routes.add(
      "GET", "/readyz", [&a](const request&, const captures&) { return told(unready_reason(a)); },
      pace::quick);
}

}  // namespace muster::http
