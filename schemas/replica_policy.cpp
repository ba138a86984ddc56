#include "schemas/replica_policy.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/shared_pools.hpp"

namespace muster {

namespace {

constexpr std::uint64_t second_ms = 1000;
constexpr std::uint64_t interval_ms_least = second_ms;
constexpr std::uint64_t interval_ms_most = second_ms * 24 * 3600;

bool has_healing_threshold(const state_view& s) {
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  return units::number(value_in(config, "cluster.healing_threshold")).value_or(0) != 0;
}

std::string device_sync_obstacle(const state_view& s, const instance& i,
                                 const device_map& devices) {
  const auto pool = root_pool_of(devices);
  if (auto why = pool_sync_obstacle(s, pool); !why.empty()) return why;
  if (is_shared_pool(s, pool))
    return "its storage pool " + in_quotes(pool) + " is shared, so it fails over without replicas";
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") != "/" &&
        value_in(device, "source").starts_with('/') && value_in(device, "pool").empty())
      return "its device " + in_quotes(name) + " uses a host path";
  for (const auto& [name, device] : devices)
    if (is_ceph_disk(device))
      return "its device " + in_quotes(name) + " uses Ceph storage outside the storage pools";
  for (const auto& v : volumes_of(s, i))
    if (auto why = volume_move_obstacle(v, pool); !why.empty()) return why;
  return {};
}

}  // namespace

std::string pool_sync_obstacle(const state_view& s, const std::string& pool) {
  const auto row = s.by_name<storage_pool>({}, pool.empty() ? "default" : pool);
  if (!row) return "its storage pool " + in_quotes(pool) + " does not exist";
  if (row->driver == "tmpfs")
    return "its storage pool " + in_quotes(row->name) +
           " is a tmpfs, where not all changes can be detected";
  return {};
}

bool is_stored_in_data_dir(const storage_pool& pool, bool has_source) {
  if (pool.name != "default") return false;
  if (pool.driver == "dir") return !pool.stores_own_instances || !has_source;
  return !pool.stores_own_instances && (pool.driver == "btrfs" || pool.driver == "tmpfs");
}

bool has_subvolume_syncs(const state_view& s, const std::string& pool) {
  const auto row = s.by_name<storage_pool>({}, pool);
  if (!row || row->driver == "dir" || row->driver == "tmpfs") return false;
  return !is_stored_in_data_dir(*row, true);
}

std::optional<std::uint64_t> replica_interval_ms(std::string_view text) {
  const auto digits = text.ends_with('s') ? text.substr(0, text.size() - 1) : text;
  const auto seconds = units::number(digits, interval_ms_most / second_ms);
  const auto ms = seconds ? std::optional(*seconds * second_ms) : units::span_ms(text);
  return ms && *ms >= interval_ms_least && *ms <= interval_ms_most ? ms : std::nullopt;
}

replica_policy replica_policy_of(const state_view& s, const instance& i) {
  const auto all = expand(s, i);
  const auto in = s.get({table::project, {}, {i.head.project.value}});
  const auto wanted = [&](const char* key) {
    auto value = value_in(all.config, key);
    return value.empty() && in ? value_in(std::get<project>(*in).config, key) : value;
  };
  replica_policy w;
  w.count = units::number(wanted("cluster.replicas"), replicas_max).value_or(0);
  w.interval_ms = replica_interval_ms(wanted("cluster.replicas.interval")).value_or(w.interval_ms);
  w.oldest_ms = units::span_ms(wanted("cluster.replicas.oldest")).value_or(0);
  if (w.oldest_ms == 0) w.oldest_ms = 2 * interval_ms_most;
  w.healing = wanted("cluster.healing");
  // As in Incus, cluster.healing_threshold alone protects the instances on shared storage.
  if (w.healing != "recreate" && (!w.healing.empty() || has_healing_threshold(s)) &&
      is_shared_pool(s, root_pool_of(all.devices)))
    w.healing = shared_healing;
  if (w.count != 0) w.obstacle = device_sync_obstacle(s, i, all.devices);
  return w;
}

}  // namespace muster
