#include "actors/scheduler/wishes.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/witnesses.hpp"

#include <numeric>

namespace muster::scheduler {

namespace {

status check_part(const storage_pool& pool, member_id on) {
  if (pool.across.version == 0) return ok();
  const auto part = pool.across.parts.find(on);
  if (part == pool.across.parts.end() || part->second.version == 0)
    return fail(errc::unavailable, "The storage pool \"" + pool.name +
                                       "\" has not been created on the chosen member yet");
  if (part->second.state == part_state::errored)
    return fail(errc::unavailable,
                "The storage pool \"" + pool.name +
                    "\" is unavailable on the chosen member: " + part->second.reason);
  return ok();
}

}  // namespace

status check_pool_on(const state_view& s, const std::string& pool, member_id on) {
  const auto row = s.by_name<storage_pool>({}, pool);
  return row ? check_part(*row, on) : ok();
}

load load_of(project_id project, const expanded& of) {
  load all;
  all.cpus = units::cpu_count(value_in(of.config, "limits.cpu")).value_or(0);
  all.memory = units::bytes(value_in(of.config, "limits.memory")).value_or(0);
  all.pool = root_pool_of(of.devices);
  for (const auto& [name, device] : of.devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/")
      all.disk = units::bytes(value_in(device, "size")).value_or(0);
  if (const auto group = value_in(of.config, "user.placement.group"); !group.empty())
    all.beside = std::to_string(project.value) + "/" + group;
  return all;
}

wish wish_of(const state_view& s, const instance& i) {
  const auto of = expand(s, i);
  const auto bounds = s.row<project>({}, {i.head.project.value}).value_or(project{}).config;
  wish w;
  w.architecture = i.architecture;
  w.group = value_in(i.config, "volatile.cluster.group");
  if (units::is_true(value_in(bounds, "restricted")))
    w.allowed_groups = units::list(value_in(bounds, "restricted.cluster.groups"));
  w.takes = load_of(i.head.project, of);
  w.near.is_compact = value_in(of.config, "user.placement.policy") == "compact";
  w.near.over_domains = value_in(of.config, "user.placement.over") == "domain";
  w.near.is_strict = value_in(of.config, "user.placement.rigor") == "strict";
  const auto server = s.only<server_config>().value_or(server_config{}).config;
  auto rank = value_in(bounds, "user.placement.rank");
  if (rank.empty()) rank = value_in(server, "user.placement.rank");
  w.by_resources = w.must_fit = rank == "resources";
  // The UUID is random, and gives a plan and its prediction the same order.
  if (value_in(server, "instances.placement.tie_break") == "random")
    w.tie_seed =
        std::accumulate(i.uuid.begin(), i.uuid.end(), std::uint64_t{1},
                        [](std::uint64_t seed, unsigned char c) { return seed * 131 + c; });
  return w;
}

std::vector<host> hosts_of(const state_view& s, const std::set<member_id>& online,
                           const std::map<member_id, measured>& measured) {
  const auto pools = s.all<storage_pool>();
  std::vector<host> all;
  for (const auto& m : hosting_members(s)) {
    host h{m.id(),
           m.name,
           m.architecture,
           m.failure_domain,
           value_in(m.config, "scheduler.instance"),
           m.groups,
           {}};
    for (const auto& pool : pools)
      if (check_part(pool, m.id())) h.pools.insert(pool.name);
    h.is_online = online.contains(m.id());
    h.is_evacuated = m.state != member_state::created;
    if (const auto at = measured.find(m.id()); at != measured.end()) h.has = at->second;
    all.push_back(std::move(h));
  }
  return all;
}

}  // namespace muster::scheduler
