#include "http/resources/projects/project_usage.hpp"

#include "actors/state/restrictions/quotas.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::http {

namespace {

/// Returns how much of a limit the project uses.
std::int64_t usage_of(const state_view& s, const project& p, const std::string& kind,
                      std::int64_t instances, std::int64_t machines) {
  if (kind == "instances") return instances;
  if (kind == "containers") return instances - machines;
  if (kind == "virtual-machines") return machines;
  if (kind == "networks")
    return static_cast<std::int64_t>(
        s.all<network>(p.name == default_project ? project_id{} : project_id{p.head.id.value})
            .size());
  const auto limit = "limits." + kind;
  const auto used = state::used_of(s, p, limit);
  return used ? static_cast<std::int64_t>(*used) : 0;
}

std::pair<std::int64_t, std::int64_t> count_instances_and_vms(const state_view& s,
                                                              const project& p) {
  std::int64_t instances = 0;
  std::int64_t machines = 0;
  s.each(table::instance, project_id{p.head.id.value}, [&](const object& row) {
    ++instances;
    if (is_machine(std::get<instance>(row))) ++machines;
    return true;
  });
  return {instances, machines};
}

std::uint64_t rows_in_project(const state_view& s, table where, const project& p) {
  const bool is_shared = where == table::network &&
                         p.name == default_project;  // these networks are stored without a project
  std::uint64_t count = 0;
  s.each(where, is_shared ? project_id{} : project_id{p.head.id.value}, [&](const object& row) {
    if (is_listed(row)) ++count;
    return true;
  });
  return count;
}

}  // namespace

std::vector<project_allocation> project_allocations(const state_view& s, const project& p) {
  const auto [instances, machines] = count_instances_and_vms(s, p);
  const auto shown = [](std::optional<std::uint64_t> limit) {
    return limit ? static_cast<std::int64_t>(*limit) : -1;
  };
  std::vector<project_allocation> all;
  for (const std::string kind : {"containers", "cpu", "disk", "instances", "memory", "networks",
                                 "processes", "virtual-machines"})
    all.push_back({kind, shown(units::bytes(value_in(p.config, "limits." + kind))),
                   usage_of(s, p, kind, instances, machines)});
  for (const auto& pool : s.all<storage_pool>())
    if (const auto limit = units::bytes(value_in(p.config, "limits.disk.pool." + pool.name));
        limit > 0U)
      all.push_back({"disk." + pool.name, shown(limit),
                     usage_of(s, p, "disk.pool." + pool.name, instances, machines)});
  for (const auto& quota : state::project_quotas)
    all.push_back({std::string(quota.key.substr(quota.key.find('.') + 1)),
                   shown(state::quota_limit(p, quota)),
                   static_cast<std::int64_t>(state::quota_usage(s, p, quota))});
  return all;
}

void write_project_metrics(metric_page& page, const state_view& s,
                           const std::vector<project>& projects) {
  std::vector<std::pair<metric_labels, project_allocation>> all;
  page.begin({"incus_project_resources_total", metric_kind::untyped,
              "The number of objects of a kind in a project."});
  for (const auto& p : projects) {
    // Adding up the limits expands every instance, so projects without limits are left out, as in
    // Incus.
    if (std::ranges::any_of(p.config,
                            [](const auto& item) { return item.first.starts_with("limits."); }))
      for (const auto& one : project_allocations(s, p))
        all.emplace_back(metric_labels{{"project", p.name}, {"resource", one.resource}}, one);
    const auto [instances, machines] = count_instances_and_vms(s, p);
    page.line({{"project", p.name}, {"resource", "containers"}},
              static_cast<std::uint64_t>(instances - machines));
    page.line({{"project", p.name}, {"resource", "virtual-machines"}},
              static_cast<std::uint64_t>(machines));
    for (const auto& [name, where] : {std::pair{"images", table::image},
                                      {"profiles", table::profile},
                                      {"networks", table::network},
                                      {"storage-volumes", table::volume}})
      page.line({{"project", p.name}, {"resource", name}}, rows_in_project(s, where, p));
  }
  page.begin({"incus_project_limit", gauge, "A limit of a project; -1 if there is none."});
  for (const auto& [labels, one] : all)
    one.limit < 0 ? page.line(labels, -1.0)
                  : page.line(labels, static_cast<std::uint64_t>(one.limit));
  page.begin({"incus_project_usage", gauge, "How much of a limit the project uses."});
  for (const auto& [labels, one] : all) page.line(labels, static_cast<std::uint64_t>(one.used));
}

}  // namespace muster::http
