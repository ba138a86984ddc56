#pragma once
#include "actors/replicas/calls.hpp"
#include "actors/replicas/context.hpp"
#include "storage/instances/replicas_core.hpp"

/// The replicas that this member holds of other members' instances.
namespace muster::replicas {

/// Describes a replica: its last complete sync, the age of that sync, and all snapshots
/// that this member stores for the replica.
/// @param still the sequence number of a sync after which, as the owner confirms, the instance has
/// not changed; 0: no confirmation
/// @param ago how long ago the confirmed sync matched the owner's files
calls::replica_description describe_replica(const context& ctx, object_id id,
                                            std::uint64_t still = 0,
                                            std::chrono::milliseconds ago = {});
/// Describes the files that the instance's last move has left on this member, if `open_replica` can
/// use them as a replica. Only verdicts use this description, because a sync cannot build on it.
calls::replica_description describe_former_files(const context& ctx, const instance& i);
/// Records that an idle instance still matched a sync at `as_of`. Returns false if this member
/// lacks that sync or its base image, which is verified every few seconds.
bool accept_confirmation(const context& ctx, object_id id, const instances::sync_number& sync,
                         clock::time_point as_of);
/// A replica member's description of its replica, as the owner uses it.
struct described_replica {
  std::optional<instances::reported_replica> whole{};
  /// The replica's btrfs snapshots (parts) by name, each with the UUID of the original snapshot
  /// that it is a copy of.
  string_map parts{};
  string_map volumes{};  ///< the ids of the synced volumes, by their directory uuids on the owner
  /// For a replica that is a plain directory: the id of the file list (`storage::tree_list`) that
  /// its contents match. Absent if the member's release does not support such replicas.
  std::optional<std::string> mark{};
  /// Fingerprint of the replica's base image; empty if the replica needs no image.
  std::string image{};
  /// Whether the replica member has the base image, unpacked or as a file. True for members that
  /// run an older release, which do not report this.
  bool has_image = true;
};
described_replica read_description(const calls::replica_description& said, member_id on);

/// The size and age that the owner announces before it sends a sync's data. An owner that runs an
/// older release announces nothing.
struct announced_sync {
  std::uint64_t bytes = 0;   ///< size of the whole replica, if the sync is a full copy
  std::uint64_t age_ms = 0;  ///< how long ago the owner captured the files
};
/// Receives a sync from the instance's owner. Blocks the calling thread.
/// @errors errc::unavailable: the disk is full, or the pool does not exist on this member
status receive_replica_sync(const context& ctx, const instance& i, const std::string& pool,
                            const announced_sync& sync, const part_source& read);
/// Lists the files of a plain-directory replica, as a `storage::tree_list`. Blocks the calling
/// thread.
/// @param seed_request if not empty, only new snapshots are listed: see `seed_snapshots`
/// @errors see `receive_replica_sync`
result<std::string> list_replica(const context& ctx, const instance& i, const std::string& pool,
                                 const std::string& seed_request);
/// Runs the helper process with a command that lists directory trees, and returns its output.
/// Blocks the calling thread.
result<std::string> list_by_helper(const box::request& command);
/// Prepares the replica's files for the instance to start on this member. Blocks the calling
/// thread.
/// @errors errc::changed
status open_replica(const context& ctx, const instance& i, std::uint64_t round);
/// Unpacks the base images of the replicas on this member, and moves unwanted replicas to the
/// trash. Blocks the calling thread.
void maintain_replicas(const context& ctx);

}  // namespace muster::replicas
