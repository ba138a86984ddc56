#pragma once
#include "actors/instances/replicas/replicas_core.hpp"
#include "actors/workflows/context.hpp"

/// Replicas that this member has of instances of others.
namespace muster::workflows {

/// As JSON: the round that is whole, its age, and all parts that are here.
/// @param still the round that was as its owner's files were `ago`; 0: nobody says so
std::string describe_replica(const context& ctx, object_id id, std::uint64_t still = 0,
                             std::chrono::milliseconds ago = {});
/// What `describe_replica` says. @param on who has said it
struct described_replica {
  std::optional<instances::held_replica> whole{};
  string_map parts{};    ///< and where each was kept first
  string_map volumes{};  ///< in the round, by the uuids of their folders with the owner
  std::optional<std::string> mark{};  ///< of its mirror; none: its build knows no mirrors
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
status take_replica(const context& ctx, const instance& i, const std::string& pool,
                    const announced_sync& sync, const instances::part_source& read);
/// What lies in its mirror, as a `storage::tree_list`. Blocks. @errors the same
/// @param seed_request if not empty, only new snapshots are listed: see `seed_snapshots`
result<std::string> list_replica(const context& ctx, const instance& i, const std::string& pool,
                                 const std::string& seed_request);
/// What a helper writes that lists trees. Blocks.
result<std::string> list_by_helper(const std::vector<std::string>& words);
/// The instance is about to go on here: its files lie ready. Blocks. @errors errc::changed
status open_replica(const context& ctx, const instance& i, std::uint64_t round);
/// What a start needs beside the replica is here, too; what nobody wants any more goes to the
/// trash. Blocks.
void tend_replicas(const context& ctx);

}  // namespace muster::workflows
