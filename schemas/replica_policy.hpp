#pragma once
#include "schemas/state_view.hpp"

#include <optional>

namespace muster {

/// An instance's replica settings, from the instance or its profiles, else from its project.
struct replica_policy {
  std::uint64_t count = 0;  ///< number of other members that hold a replica
  std::uint64_t interval_ms = 10'000;
  std::uint64_t oldest_ms = 0;  ///< automatic failover does not use replicas older than this
  std::string healing{};        ///< "recreate", "replica", `shared_healing` or empty
  std::string obstacle{};       ///< why the instance cannot have replicas; empty if it can
};
replica_policy replica_policy_of(const state_view& s, const instance& i);

/// Returns why replicas cannot be synced from this pool, for example because changed files cannot
/// be detected. Returns an empty string if they can be synced.
std::string pool_sync_obstacle(const state_view& s, const std::string& pool);
/// Returns whether the pool's instances are in a member's data directory instead of in the pool.
/// @param has_source whether the user gave that member a directory for a `dir` pool
bool is_stored_in_data_dir(const storage_pool& pool, bool has_source);
/// Returns whether replicas of this pool are synced with snapshots, rather than by comparing files.
bool has_subvolume_syncs(const state_view& s, const std::string& pool);

constexpr std::uint64_t replicas_max = 5;
/// Parses `cluster.replicas.interval`: "10s", "10", "5M". Returns nothing if it is malformed or out
/// of range.
std::optional<std::uint64_t> replica_interval_ms(std::string_view text);

}  // namespace muster
