#pragma once
#include "schemas/state_view.hpp"

#include <optional>

namespace muster {

/// What is wanted of the replicas of an instance: by itself or its profiles, else by its project.
struct replica_wish {
  std::uint64_t count = 0;  ///< how many other members are to have one
  std::uint64_t interval_ms = 10'000;
  std::uint64_t oldest_ms = 0;  ///< it never goes on by itself from one that lacks more
  std::string healing{};        ///< recreate, replica, or empty
  std::string barred_by{};      ///< why it can have none; empty: it can
};
replica_wish replica_wish_of(const state_view& s, const instance& i);

/// Why what changes in files of this pool cannot be told; empty: it can.
std::string what_bars_rounds(const state_view& s, const std::string& pool);
/// Whether btrfs tells it on every member; else files are compared. Instances of the pool `default`
/// lie in the data directory, whatever its type.
bool has_subvolume_rounds(const state_view& s, const std::string& pool);

constexpr std::uint64_t replicas_most = 5;
/// `cluster.replicas.interval`: "10s", "10", "5M"; none: it is damaged, or out of bounds.
std::optional<std::uint64_t> replica_interval_ms(std::string_view text);

}  // namespace muster
