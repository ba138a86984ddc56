#pragma once
#include "actors/workflows/context.hpp"

/// What `muster protect` changes, and what that costs.
namespace muster::failover {

struct protection_change {
  string_map config{};  ///< the keys to set on the instance
  std::uint64_t new_replicas = 0;
  std::string exemption{};  ///< why the instance is left as it is
  std::string obstacle{};   ///< why the instance cannot be protected
};

/// Keeps what the instance, its profiles or its project already configure.
/// @param replicas 0 keeps the configured number, or sets 1
/// @param is_named overrides `cluster.replicas=0`
protection_change plan_protection(const state_view& s, instance i, std::uint64_t replicas,
                                  bool is_named);
/// Returns the server keys to set.
/// @errors errc::bad_request if protection would stop instances that cannot fail over
result<string_map> plan_cluster_protection(const state_view& s, std::size_t voters,
                                           std::uint64_t replicas);
/// Measures what a replica of a local instance takes: its root disk, volumes and snapshots, without
/// the base image. Blocks.
result<std::uint64_t> replica_bytes(const workflows::context& ctx, const state_view& s,
                                    const instance& i);

}  // namespace muster::failover
