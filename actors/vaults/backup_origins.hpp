#pragma once
#include "actors/vaults/restic.hpp"

/// Resolves the names that users give to the origins of backups. An origin identifies a saved
/// object: it is a cluster together with the uuid of an instance or the `volume_origin` of a
/// volume. Names can be reused, but origins cannot. Does no I/O.
namespace muster::workflows {

/// The criteria by which a user selects backups.
struct backup_query {
  /// Project of the object; if empty, the default project or the project of the backup `id`.
  std::string project{};
  std::string name{};  ///< INSTANCE or POOL/VOLUME
  std::string id{};    ///< prefix of the id of a backup
  /// Prefix of the uuid of the cluster that made the backup; empty: this cluster.
  std::string cluster{};
  std::string member{};              ///< member name, which distinguishes volumes of the same name
  std::uint64_t at_ms = UINT64_MAX;  ///< the newest backup made at or before this time is selected
};

/// An instance or a volume in one backup.
struct found_backup {
  saved_backup backup;
  /// Identifies the saved object across renames; empty for a volume in an instance backup of an
  /// earlier release.
  std::string origin;
  std::string shown;     ///< the name to restore under: PROJECT/INSTANCE or PROJECT/POOL/VOLUME
  std::string volume{};  ///< POOL/VOLUME, if it is a volume in the backup of an instance
  std::string remark{};  ///< a remark for the user about why or how this backup was chosen
};

/// Formats a time for messages about backups: RFC 3339 in UTC, without seconds.
std::string format_minute(std::uint64_t ms);
/// Filters the backups down to one cluster: the cluster whose uuid starts with `asked`, or by
/// default this cluster (`own`). If this cluster has saved no instance or volume, the default is
/// the only other cluster in the repository.
/// @errors errc::bad_request, listing the candidates, if several clusters match
result<std::vector<saved_backup>> of_one_cluster(std::vector<saved_backup> all,
                                                 const std::string& own, const std::string& asked);
/// Selects the one backup that `query` describes.
/// @param all the backups, the newest first
/// @errors errc::not_found; errc::bad_request, listing the candidates, if several objects match
result<found_backup> resolve_backup(const state_view& s, const std::vector<saved_backup>& all,
                                    const backup_query& query);
/// Returns the existing volumes that correspond to the backed-up volume whose `volume_origin` is
/// `origin`. A volume that was restored or recovered has a new id, and is recognized by its
/// creation time and by its name in the project `in`.
std::vector<volume> volumes_of_origin(const state_view& s, const std::string& origin,
                                      const std::string& in, const std::string& name);
/// Returns the current name of a saved object (`origin`), as PROJECT/INSTANCE or
/// PROJECT/POOL/VOLUME; empty if the object does not exist.
std::string current_name(const state_view& s, const std::string& origin, const std::string& shown);

}  // namespace muster::workflows
