#pragma once
#include "actors/instances/replicas/replicas_core.hpp"
#include "actors/workflows/context.hpp"

/// The replicas that this member holds of other members' instances.
namespace muster::workflows {

/// Describes a replica as JSON: its last complete sync, that sync's age, and all parts stored here.
/// @param still a sync that still matched the owner's files `ago`; 0: no such confirmation
std::string describe_replica(const context& ctx, object_id id, std::uint64_t still = 0,
                             std::chrono::milliseconds ago = {});
/// The parsed result of `describe_replica`.
/// @param on the member that sent it
struct described_replica {
  std::optional<instances::reported_replica> whole{};
  string_map parts{};                 ///< all parts, with where each was first stored
  string_map volumes{};               ///< the sync's volumes, by their directory uuids on the owner
  std::optional<std::string> mark{};  ///< the mirror's mark; none: the build has no mirrors
  std::string image{};  ///< fingerprint of the replica's base image; empty: it needs none
  /// The base image is unpacked on that member, or its file is there. True if an older member does
  /// not say.
  bool has_image = true;
};
std::optional<described_replica> read_description(const std::string& json, member_id on);

/// What the owner says about a sync before its data. Older owners say nothing.
struct announced_sync {
  std::uint64_t bytes = 0;   ///< size of the whole replica, if the sync is a full copy
  std::uint64_t age_ms = 0;  ///< how long ago its state was captured
};
/// Receives a sync from the owner. Blocks. @errors errc::unavailable: no space, or no such pool
status receive_replica_sync(const context& ctx, const instance& i, const std::string& pool,
                            const announced_sync& sync, const instances::part_source& read);
/// Lists the files in the replica's mirror, as a `storage::tree_list`. Blocks.
/// @param seed_request if not empty, only new snapshots are listed: see `seed_snapshots`
/// @errors see `receive_replica_sync`
result<std::string> list_replica(const context& ctx, const instance& i, const std::string& pool,
                                 const std::string& seed_request);
/// Runs a helper that lists directory trees, and returns its output. Blocks.
result<std::string> list_by_helper(const std::vector<std::string>& words);
/// Prepares the replica's files for the instance to start on this member. Blocks.
/// @errors errc::changed
status open_replica(const context& ctx, const instance& i, std::uint64_t round);
/// Fetches what a start needs besides the replica, and moves unwanted replicas to the trash.
/// Blocks.
void maintain_replicas(const context& ctx);

}  // namespace muster::workflows
