#pragma once
#include "schemas/state_view.hpp"

#include <optional>

namespace muster {

/// An instance's replica settings, from the instance or its profiles, else from its project.
struct replica_policy {
  std::uint64_t count = 0;  ///< number of other members that hold a replica
  std::uint64_t interval_ms = 10'000;
  std::uint64_t oldest_ms = 0;  ///< no automatic failover from an older replica
  std::string healing{};        ///< recreate, replica, or empty
  std::string barred_by{};      ///< why it cannot have replicas; empty: it can
};
replica_policy replica_policy_of(const state_view& s, const instance& i);

/// Returns why changes to the files of this pool cannot be determined for a sync; empty if they
/// can.
std::string pool_sync_obstacle(const state_view& s, const std::string& pool);
/// Returns whether btrfs reports the changes on every member; otherwise files are compared.
/// Instances of the pool `default` are stored in the data directory, whatever the pool's type.
bool has_subvolume_syncs(const state_view& s, const std::string& pool);

constexpr std::uint64_t replicas_most = 5;
/// Parses `cluster.replicas.interval`: "10s", "10", "5M". Returns nothing if it is malformed or out
/// of range.
std::optional<std::uint64_t> replica_interval_ms(std::string_view text);

}  // namespace muster
