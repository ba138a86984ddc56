#include "actors/workflows/failover/protection_plan.hpp"

#include "actors/replicas/sync_space.hpp"
#include "actors/state/healing_conditions.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/witnesses.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/trash.hpp"

#include <numeric>

namespace muster::failover {

protection_change plan_protection(const state_view& s, instance i, std::uint64_t replicas,
                                  bool is_named) {
  const auto before = replica_policy_of(s, i);
  if (i.config.contains(replica_of_key) && before.healing.empty())
    return {.exemption = "it belongs to an application, whose profile decides"};
  if (i.ephemeral && !is_named && before.healing.empty()) return {.exemption = "it is ephemeral"};
  if (has_shared_root(s, i) || before.healing == "recreate") return {};
  const auto in = s.row<project>({}, {i.head.project.value}).value_or(project{});
  const bool is_configured =
      !(value_in(expand(s, i).config, "cluster.replicas") + value_in(in.config, "cluster.replicas"))
           .empty();
  if (!is_named && is_configured && before.count == 0)
    return {.exemption = "it has cluster.replicas=0"};
  const auto count = replicas != 0 ? replicas : std::max<std::uint64_t>(before.count, 1);
  i.config["cluster.replicas"] = std::to_string(count);
  if (auto why = replica_policy_of(s, i).obstacle; !why.empty())
    return {.obstacle = std::move(why)};
  protection_change change{.new_replicas = count - std::min(count, before.count)};
  if (count != before.count) change.config["cluster.replicas"] = std::to_string(count);
  if (before.healing.empty()) change.config["cluster.healing"] = "replica";
  return change;
}

result<string_map> plan_cluster_protection(const state_view& s, std::size_t voters,
                                           std::uint64_t replicas) {
  const auto servers = hosting_members(s).size();
  if (voters < 3 || servers < 2)
    return fail(errc::bad_request,
                "Cannot protect instances: failover needs three voters, of which two are servers. "
                "Add a server, or a witness with muster join --witness");
  if (replicas >= servers)
    return fail(errc::bad_request, "Cannot keep " + std::to_string(replicas) +
                                       " replicas: the cluster has only " +
                                       std::to_string(servers) + " servers");
  if (fence::is_failover_suspended(s))
    return fail(errc::bad_request,
                "Cannot protect instances while failover is suspended: run muster failover resume");
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  if (units::number(value_in(config, "cluster.healing_threshold")).value_or(0) != 0)
    return string_map{};
  return string_map{{"cluster.healing_threshold", "20"}};
}

result<std::uint64_t> replica_bytes(const workflows::context& ctx, const state_view& s,
                                    const instance& i) {
  const auto& data_dir = ctx.server().data_dir();
  const auto directory = instances::container_directory(data_dir, i.head.id);
  auto all = instances::trees_in(directory);
  for (auto& tree : all) tree.insert(0, directory + "/");
  for (const auto& v : volumes_of(s, i)) {
    all.push_back(paths::volume(data_dir, v.pool, v.row.uuid));
    for (const auto& one : s.all<volume_snapshot>(project_id{v.row.head.id.value}))
      all.push_back(paths::volume(data_dir, v.pool, one.uuid));
  }
  const auto sizes = replicas::measure_directories(all);
  MUSTER_TRY(sizes);
  return std::accumulate(sizes->begin(), sizes->end(), std::uint64_t{0});
}

}  // namespace muster::failover
