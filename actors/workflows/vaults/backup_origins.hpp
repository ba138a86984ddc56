#pragma once
#include "actors/workflows/vaults/restic.hpp"

/// Resolves names to origins. An origin is a cluster together with the uuid of an instance or the
/// `volume_origin` of a volume; names can be reused, origins cannot. Pure.
namespace muster::workflows {

/// What a user has said to select backups.
struct backup_query {
  std::string project{};             ///< empty: the default project, or that of the backup `id`
  std::string name{};                ///< INSTANCE or POOL/VOLUME
  std::string id{};                  ///< prefix of the id of a backup
  std::string cluster{};             ///< prefix of a uuid; empty: this cluster
  std::string member{};              ///< tells volumes of the same name apart
  std::uint64_t at_ms = UINT64_MAX;  ///< selects the newest backup that is no later
};

/// An instance or a volume in one backup.
struct found_backup {
  saved_backup backup;
  std::string origin;    ///< empty for a volume in an instance's backup of an earlier release
  std::string shown;     ///< PROJECT/INSTANCE or PROJECT/POOL/VOLUME, to restore it under
  std::string volume{};  ///< POOL/VOLUME, if it is a volume in the backup of an instance
  std::string remark{};  ///< what the user should know about this choice
};

/// Returns a time as messages about backups show it.
std::string minute_of(std::uint64_t ms);
/// Keeps the backups of one cluster: the one that `asked` names, else this one. A cluster that has
/// saved no instance or volume there gets those of the only other cluster.
/// @errors errc::bad_request with the candidates
result<std::vector<saved_backup>> of_one_cluster(std::vector<saved_backup> all,
                                                 const std::string& own, const std::string& asked);
/// Selects one backup. @param all newest first
/// @errors errc::not_found; errc::bad_request with the candidates if several origins match
result<found_backup> resolve_backup(const state_view& s, const std::vector<saved_backup>& all,
                                    const backup_query& query);
/// Returns the volumes of an origin. One that was restored or recovered has a new id, and is
/// recognized by its creation time and its name in the project `in`.
std::vector<volume> volumes_of_origin(const state_view& s, const std::string& origin,
                                      const std::string& in, const std::string& name);
/// Returns the name that an origin has now, as backups show names; empty if it does not exist.
std::string current_name(const state_view& s, const std::string& origin, const std::string& shown);

}  // namespace muster::workflows
