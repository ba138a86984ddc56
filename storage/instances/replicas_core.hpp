#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The decision logic for replicas: copies of an instance's files on other members, updated by
/// repeated syncs. Does no I/O.
namespace muster::instances {

/// Identifies one continuous history (lineage) of an instance's files. A new history begins when
/// the instance gets another owner, or when its files are replaced. Replica updates from different
/// histories are unrelated.
struct file_lineage {
  std::uint64_t generation = 0;
  std::string tree;  ///< the value of `instance::tree`, which names the directory of the files
  bool operator==(const file_lineage&) const = default;
};

/// A custom volume that is replicated with its instance.
struct synced_volume {
  std::uint64_t id = 0;                  ///< id of the volume's record
  std::string uuid;                      ///< the name of the volume's directory on the owner
  std::vector<std::string> snapshots{};  ///< the UUIDs of the volume's snapshots, oldest first
  bool operator==(const synced_volume&) const = default;
};

/// The owner's description of one update (sync) of a replica, which covers all files of an instance
/// at one point in time. The update counts as complete once the receiving member has stored this
/// manifest in the file `round`.
struct sync_manifest {
  std::string cluster;   ///< the cluster's UUID
  std::string instance;  ///< the instance's UUID
  file_lineage of;
  /// The sync's sequence number, which increases within a generation, independent of clocks.
  std::uint64_t number = 0;
  std::string layout;  ///< how the root file system is stored: "overlay" or "copy"
  std::string dir;     ///< subdirectory with the instance's current files
  std::vector<std::string> snapshots{};  ///< the UUIDs of the instance's snapshots, oldest first
  std::vector<synced_volume> volumes{};
  std::uint64_t incoming = 0;     ///< the number of subvolumes that follow in the stream
  std::uint64_t received_ms = 0;  ///< start of the transfer, by the replica member's clock
  /// For a replica in plain directories: the identifier of the replica's version before this
  /// update.
  std::string base{};
  /// The identifier of a plain-directory replica's version after the sync; empty for a btrfs sync.
  std::string mark{};
  /// The update only copies files ahead of a move. Its data is inconsistent, so it never counts as
  /// a usable replica.
  bool is_ahead = false;
  /// Fingerprint of the base image. Empty if no image is needed, or if an older release of muster
  /// wrote the manifest.
  std::string image{};
  bool operator==(const sync_manifest&) const = default;
};
/// Serializes the manifest. The text ends with `sync_end`.
std::string text_of(const sync_manifest& note);
inline constexpr std::string_view sync_end = "end\n";
/// Parses the text that `text_of` produces.
/// @errors errc::corrupt
result<sync_manifest> parse_sync_manifest(std::string_view text);

/// These functions return the names of the btrfs subvolumes that a replica update consists of. The
/// names are the same on all members.
std::string instance_part(const sync_manifest& note);
std::string snapshot_part(const std::string& uuid);
std::string volume_part(const sync_manifest& note, std::uint64_t volume);
std::vector<std::string> parts_of(const sync_manifest& note);
/// Returns the UUIDs of all snapshots, including those of volumes.
std::vector<std::string> snapshots_in(const sync_manifest& note);
struct sync_number {
  std::uint64_t generation = 0;
  std::uint64_t number = 0;
  auto operator<=>(const sync_number&) const = default;
};
/// Parses the number of the replica update from the name of a subvolume that holds the instance's
/// files, or those of `volume`. Returns nothing for the name of a snapshot or any other name.
std::optional<sync_number> number_of_part(const std::string& name, std::uint64_t volume = 0);

/// The btrfs subvolumes that a replica update contains for one root file system or volume. They are
/// sent as differences from a subvolume that both members have.
struct part_chain {
  std::uint64_t volume = 0;            ///< the volume's id; 0 for the instance's root file system
  std::vector<std::string> snapshots;  ///< the subvolumes of the snapshots, oldest first
  std::string last;                    ///< the subvolume with the current files
};
std::vector<part_chain> chains_of(const sync_manifest& note);

/// One directory of a plain-directory replica (mirror). Its name is the same in every sync.
struct mirror_part {
  std::string name;
  /// The source on the owner, relative to the instance's directory or to the directory of the
  /// volumes.
  std::string dir;
  bool is_volume = false;
  bool is_snapshot = false;
};
/// Returns the name of a volume's directory in a plain-directory replica.
std::string mirror_volume_part(std::uint64_t volume);
/// Returns the directories that a plain-directory replica has after this sync. Snapshots come
/// first, because the other directories keep changing.
std::vector<mirror_part> mirror_parts(const sync_manifest& note);

/// Returns whether the update `next` is newer than the update `held` that a replica already has. An
/// update from a former owner may arrive late.
bool may_follow(const std::optional<sync_manifest>& held, const sync_manifest& next);

/// A complete replica, as its member reports it.
struct reported_replica {
  member_id on;
  file_lineage of;
  std::uint64_t number = 0;
  std::uint64_t age_ms = 0;
};

/// The names of the subvolumes that a replica member may have, as far as the owner knows. Unset if
/// the owner has not asked the member yet.
using known_parts = std::optional<std::vector<std::string>>;
/// Returns the owner's subvolumes that no replica member needs as the base of an incremental
/// update.
/// @param have the names of all local subvolumes
/// @param snapshots the snapshots of the instance and its volumes
std::vector<std::string> unneeded_parts(const std::vector<std::string>& have,
                                        const std::vector<std::string>& snapshots,
                                        const std::map<member_id, known_parts>& reported);

/// The facts that decide whether a member may delete a replica that is no longer assigned to it.
struct former_replica_member {
  bool is_wanted = true;         ///< the instance is still configured to have replicas
  bool is_owner_online = false;  ///< if the owner is offline, this replica may be the last copy
  std::size_t seeded = 0;        ///< number of other members with a complete replica
};
bool may_drop_replica(const former_replica_member& here);

struct current_replica_member {
  member_id id;
  bool is_able = true;     ///< the member is in service, and online or only briefly offline
  bool is_home = false;    ///< the instance will return to this member
  bool is_seeded = false;  ///< the member has a complete replica
};
struct replica_candidate {
  member_id id;
  bool is_apart = false;     ///< the member is in a different failure domain from the owner
  std::size_t replicas = 0;  ///< number of replicas that the member already has
};
/// Chooses the members that should hold an instance's replicas. Called on the leader.
/// @param others further candidates, the best first
std::vector<member_id> choose_replica_members(std::size_t wanted,
                                              const std::vector<current_replica_member>& now,
                                              std::vector<replica_candidate> others);
/// Returns how many more replica members are needed.
std::size_t missing_replica_count(std::size_t wanted,
                                  const std::vector<current_replica_member>& now);

}  // namespace muster::instances
