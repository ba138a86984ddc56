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
/// repeated syncs. Pure.
namespace muster::instances {

/// A lineage of an instance's files. A new one begins when the instance gets another owner or other
/// files. Syncs of different lineages are unrelated.
struct file_lineage {
  std::uint64_t generation = 0;
  std::string tree;  ///< the value in the instance's record
  bool operator==(const file_lineage&) const = default;
};

/// A custom volume that is replicated with its instance.
struct synced_volume {
  std::uint64_t id = 0;                  ///< id of the volume's record
  std::string uuid;                      ///< name of its directory on the owner
  std::vector<std::string> snapshots{};  ///< UUIDs, oldest first
  bool operator==(const synced_volume&) const = default;
};

/// The owner's description of one sync: all files of an instance at one point in time. The sync is
/// valid once the replica member has stored this note as `round`.
struct sync_manifest {
  std::string cluster;   ///< uuid
  std::string instance;  ///< uuid
  file_lineage of;
  std::uint64_t number = 0;              ///< increases within a generation, independent of clocks
  std::string layout;                    ///< overlay or copy
  std::string dir;                       ///< subdirectory with the instance's current files
  std::vector<std::string> snapshots{};  ///< UUIDs, oldest first
  std::vector<synced_volume> volumes{};
  std::uint64_t incoming = 0;     ///< number of parts that follow in the stream
  std::uint64_t received_ms = 0;  ///< start of the transfer, by the replica member's clock
  std::string base{};             ///< for a mirror: its mark before the sync
  std::string mark{};             ///< the mirror's mark after the sync; empty: a sync of subvolumes
  bool is_ahead = false;          ///< pre-copy for a move: inconsistent, and never a valid replica
  /// Fingerprint of the base image. Empty if none is needed, or if an older build wrote the note.
  std::string image{};
  bool operator==(const sync_manifest&) const = default;
};
/// Serializes the note. The text ends with `sync_end`.
std::string text_of(const sync_manifest& note);
inline constexpr std::string_view sync_end = "end\n";
/// @errors errc::corrupt
result<sync_manifest> parse_sync_manifest(std::string_view text);

/// Return the names of a sync's parts, which are the same on all members. Each is a subvolume.
std::string own_part(const sync_manifest& note);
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
/// Returns the sync number of a part with the files of the instance or of that volume. Returns
/// nothing for a snapshot or any other name.
std::optional<sync_number> number_of_part(const std::string& name, std::uint64_t volume = 0);

/// A series of parts that are sent as differences from a part that both members have.
struct part_chain {
  std::uint64_t volume = 0;            ///< 0: the instance's root file system
  std::vector<std::string> snapshots;  ///< oldest first
  std::string last;                    ///< the part with the current files
};
std::vector<part_chain> chains_of(const sync_manifest& note);

/// A directory of a mirror. Its name is the same in every sync.
struct mirror_part {
  std::string name;
  std::string dir;  ///< on the owner: in the instance's directory, or among the volumes
  bool is_volume = false;
  bool is_snapshot = false;
};
/// Returns the parts of a mirror. Snapshots come first, because the other parts keep changing.
std::vector<mirror_part> mirror_parts(const sync_manifest& note);

/// Returns whether the sync `next` may replace the one that a replica member holds. A sync from a
/// former owner may arrive late.
bool may_follow(const std::optional<sync_manifest>& held, const sync_manifest& next);

/// A complete replica, as its member reports it.
struct reported_replica {
  member_id on;
  file_lineage of;
  std::uint64_t number = 0;
  std::uint64_t age_ms = 0;
};

/// The parts that a replica member may have, as far as the owner knows; none: not asked yet.
using known_parts = std::optional<std::vector<std::string>>;
/// Returns the owner's parts that no replica member needs as the base of an incremental sync.
/// @param have all local parts
/// @param snapshots the snapshots of the instance and its volumes
std::vector<std::string> unneeded_parts(const std::vector<std::string>& have,
                                        const std::vector<std::string>& snapshots,
                                        const std::map<member_id, known_parts>& reported);

/// The situation of a member that still has a replica but is no longer assigned one.
struct former_replica_member {
  bool is_wanted = true;         ///< the instance is still to have replicas
  bool is_owner_online = false;  ///< otherwise this replica may be the last copy
  std::size_t seeded = 0;        ///< number of other members with a complete replica
};
bool may_drop_replica(const former_replica_member& here);

struct current_replica_member {
  member_id id;
  bool is_able = true;     ///< in service, and online or only briefly offline
  bool is_home = false;    ///< the instance will return to this member
  bool is_seeded = false;  ///< the member has a complete replica
};
struct replica_candidate {
  member_id id;
  bool is_apart = false;     ///< in another failure domain than the owner
  std::size_t replicas = 0;  ///< number of replicas that the member already has
};
/// Chooses the members that are to have replicas from now on. For the leader.
/// @param others further candidates, the best first
std::vector<member_id> choose_replica_members(std::size_t wanted,
                                              const std::vector<current_replica_member>& now,
                                              std::vector<replica_candidate> others);
/// Returns how many more replica members are needed.
std::size_t missing_replica_count(std::size_t wanted,
                                  const std::vector<current_replica_member>& now);

}  // namespace muster::instances
