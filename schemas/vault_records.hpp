#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The records of vaults (off-site backup repositories). records.hpp explains the FIELDS_ macros.
namespace muster {

/// An off-site restic repository, with its contents and schedule: see vault_plan.hpp.
struct vault {
  static constexpr table where = table::vault;
  record_head head;
  std::string name;
  /// Tags the vault's backups in the repository. The vault expires only backups with this tag.
  std::string uuid;
  std::string description;
  string_map config;
  string_map secrets;  ///< the repository's key and access credentials
  /// The cluster's epoch when a user last started the vault. Restoring a cluster gives it a new
  /// epoch, which pauses the vault. Otherwise the backups of a restored cluster, perhaps only a
  /// trial, could make the retention policy delete the real cluster's backups.
  std::uint64_t epoch = 0;
  bool operator==(const vault&) const = default;
};
#define FIELDS_vault(F)                                                         \
  F(name, Name), F(uuid, Uuid), F(description, Description), F(config, Config), \
      F(secrets, Secrets), F(epoch, Epoch)

/// The backup status of an instance, a volume or the cluster state in a vault. head.project is the
/// vault's id.
struct vault_note {
  static constexpr table where = table::vault_note;
  record_head head;
  project_id home;  ///< always unset, since a vault belongs to no project
  /// Identifies the object even after a rename. restic gets this name as the backups' host name.
  std::string name;
  std::string shown;  ///< the display name: PROJECT/INSTANCE or PROJECT/POOL/VOLUME
  std::string owner;  ///< name of the member that owns the object
  std::uint64_t tried_ms = 0;
  std::uint64_t saved_ms = 0;  ///< time of the newest backup; 0: there is none
  std::uint64_t bytes = 0;     ///< the bytes that the newest backup added to the repository
  std::string saved_by;        ///< the name of the member that made the newest backup
  std::string error;           ///< error of the last attempt
  std::uint64_t checked_ms = 0;
  std::uint64_t restored_ms = 0;  ///< when a check last verified the backup
  std::string check_error;
  /// The incomplete backups that are still to be removed from the repository: the id of each, or
  /// the name of an attempt whose result was never reported.
  std::vector<std::string> flawed;
  bool operator==(const vault_note&) const = default;
};
#define FIELDS_vault_note(F)                                                            \
  F(home, Home), F(name, Name), F(shown, Shown), F(owner, Owner), F(tried_ms, TriedMs), \
      F(saved_ms, SavedMs), F(bytes, Bytes), F(saved_by, SavedBy), F(error, Error),     \
      F(checked_ms, CheckedMs), F(restored_ms, RestoredMs), F(check_error, CheckError), \
      F(flawed, Flawed)

}  // namespace muster
