#pragma once
#include "schemas/tables.hpp"
#include "storage/instances/replicas_core.hpp"

/// The paths and files of a replica store, the directory that holds one instance's replica data:
/// see btrfs_sync.hpp and mirrors.hpp.
namespace muster::instances {

/// The file on a member with a replica that holds the manifest of the last completely received
/// update.
constexpr const char* manifest_name = "/round";
/// On the owner: the manifest of the last sync that was started.
constexpr const char* sent_name = "/sent";
constexpr const char* mirror_mark_name = "/mark";
/// The journal file: a received update that may not have been applied to the replica's directories
/// yet.
constexpr const char* journal_name = "/journal";
/// The file with the manifest of the replica version from which a failover is going to start the
/// instance.
constexpr const char* opened_name = "/opened";
/// The name that the replica's manifest file has while a failover moves the directories out of the
/// replica.
constexpr const char* promoting_manifest_name = "/going";
/// A marker file that stands in for an instance's received files after a failover. It names the
/// pool whose replica directory still holds the actual files.
constexpr const char* in_mirror_name = "/mirror";
constexpr const char* next_list = ".next";

/// Returns DIR/storage-pools/POOL/replicas.
std::string replicas_directory(const std::string& data_dir, const std::string& pool);
std::string replica_store(const std::string& data_dir, const std::string& pool, object_id id);
/// Returns the directory that keeps a volume from the sync `sync` of the instance's replica in
/// `store`, once later syncs no longer include the volume. Its manifest lists only that volume.
std::string kept_volume_store(const std::string& store, std::uint64_t volume,
                              const sync_manifest& sync);
/// Returns whether a directory in `replicas_directory` has a name from `kept_volume_store`.
bool is_kept_volume_store(const std::string& name);
/// The subdirectory of such a directory with the volume's current files. It is created last.
constexpr const char* kept_volume_part = "/volume";
/// Creates the directory `to` for a volume of the replica store `from`. The new directory counts as
/// accepted only if this server has accepted that volume in `from`.
status claim_store_like(const std::string& from, const std::string& to, std::uint64_t volume);
/// Returns whether a replica in one of this server's pools is based on the image.
bool is_base_of_a_replica(const std::string& data_dir, const std::string& image);
/// Creates the replica store and records which instance it belongs to.
/// @errors errc::refused: the store belongs to another instance
status claim_store(const std::string& data_dir, const std::string& store,
                   const std::string& cluster, const std::string& instance);
/// Returns whether this server created the replica directory `store`, and did so after the last
/// time that its cluster state was rolled back.
/// @param cluster the cluster that the directory must belong to; if empty, any cluster is accepted
bool is_own_store(const std::string& data_dir, const std::string& store,
                  const std::string& cluster = {});
/// Deletes the notes of the replicas that this server no longer has: see replica_claims.hpp.
void prune_unused_claims(const std::string& data_dir);
/// Returns whether the directory was made for `cluster`, and has no sync that could be promoted or
/// completed locally: only what an owner has sent, or what a first sync or a move has left.
bool is_store_without_replica(const std::string& store, const std::string& cluster);
/// Makes `is_own_store` false, so that the replica is never deleted automatically.
status disclaim_store(const std::string& store);
/// Permanently deletes the replica stores in `directory` that this server has created, and those
/// for which `is_store_without_replica` holds.
/// @errors errc::refused: the directory contains other stores
status empty_replicas(const std::string& data_dir, const std::string& directory);
/// Reads and parses the manifest file `name` of a replica store.
/// @errors errc::not_found, errc::corrupt
result<sync_manifest> load_sync_manifest(const std::string& store, const char* name);
/// Returns the directory of the custom volumes in the store's pool.
std::string volumes_directory_of(const std::string& store);
/// Returns the directory name that a volume or volume snapshot gets when the instance fails over to
/// the replica version `sync`.
std::string uuid_after_failover(const std::string& uuid, const sync_number& sync);
/// Returns `uuid_after_failover` for all volumes of a sync, keyed by their names on the owner.
string_map uuids_after_failover(const sync_manifest& note);
/// Returns the names of all subdirectories of the replica directory `store`, complete or not.
std::vector<std::string> parts_in(const std::string& store);
/// Returns the complete subdirectories of the replica directory `store`. Each name maps to where
/// the content came from: the UUID of the original subvolume on btrfs, and the replica's version
/// otherwise. A received subdirectory counts only if the stored manifest lists it: after a power
/// failure it may look complete but lack the last writes.
std::map<std::string, std::string> complete_parts(const std::string& store);

/// Returns the identifier of the current version of a plain-directory replica; empty if the replica
/// has none.
std::string mirror_mark(const std::string& store);
/// Returns the path of the owner's list of the files that the replica on the member `on` has.
std::string list_of_mirror(const std::string& store, member_id on);
void drop_lists(const std::string& store, const std::vector<member_id>& but_of);
/// Returns whether an instance's files are still in the replica store after a failover.
/// @param directory the instance's directory
bool is_still_in_mirror(const std::string& directory);

}  // namespace muster::instances
