#pragma once
#include "actors/instances/replicas/replicas_core.hpp"
#include "schemas/tables.hpp"

/// The file locations of replicas: see btrfs_sync.hpp and mirrors.hpp.
namespace muster::instances {

constexpr const char* manifest_name = "/round";  ///< on a replica member: the last complete sync
constexpr const char* sent_name = "/sent";       ///< on the owner: the last sync that was started
constexpr const char* mirror_mark_name = "/mark";
constexpr const char* journal_name = "/journal";  ///< a sync that may not be in the mirror yet
constexpr const char* opened_name = "/opened";    ///< the sync that the instance may resume from
constexpr const char* going_name = "/going";  ///< `sync`, renamed while its parts leave the mirror
/// Marker among an instance's received files: the files are still in this pool's mirror.
constexpr const char* in_mirror_name = "/mirror";
constexpr const char* next_list = ".next";

/// Returns DIR/storage-pools/POOL/replicas.
std::string replicas_folder(const std::string& data_dir, const std::string& pool);
std::string replica_store(const std::string& data_dir, const std::string& pool, object_id id);
/// Creates the store and records its instance.
/// @errors errc::refused: the store belongs to another instance
status claim_store(const std::string& data_dir, const std::string& store,
                   const std::string& cluster, const std::string& instance);
/// Returns whether this server created the store since its cluster state was last rolled back.
/// @param cluster the cluster that the store must belong to; empty: any
bool is_own_store(const std::string& data_dir, const std::string& store,
                  const std::string& cluster = {});
/// Permanently deletes the stores that this server has created.
/// @errors errc::refused: the directory contains other stores
status empty_replicas(const std::string& data_dir, const std::string& directory);
/// @errors errc::not_found, errc::corrupt
result<sync_manifest> load_sync_manifest(const std::string& store, const char* name);
/// Returns the directory of the custom volumes in the store's pool.
std::string volumes_directory_of(const std::string& store);
/// Returns the directory name that a volume or volume snapshot gets after a failover to this sync.
std::string uuid_after_failover(const std::string& uuid, const sync_number& sync);
/// Returns `uuid_after_failover` for all volumes of a sync, keyed by their names on the owner.
string_map uuids_after_failover(const sync_manifest& note);
/// Returns the names of all parts in the store, complete or not.
std::vector<std::string> parts_in(const std::string& store);
/// Returns the complete parts, each with its origin. A received part counts only if `sync` names
/// it: after a power failure it may look complete but lack the last writes.
std::map<std::string, std::string> complete_parts(const std::string& store);

/// Returns the mirror's mark; empty if it has none.
std::string mirror_mark(const std::string& store);
/// Returns the path of the owner's list of the mirror on that member.
std::string list_of_mirror(const std::string& store, member_id on);
void drop_lists(const std::string& store, const std::vector<member_id>& but_of);
/// Returns whether an instance's files are still in the mirror.
/// @param directory the instance's directory
bool is_still_in_mirror(const std::string& directory);

}  // namespace muster::instances
