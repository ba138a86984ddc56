#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The rows of vaults. See records.hpp for what FIELDS_x are.
namespace muster {

/// A repository of restic somewhere else, and what goes there when: see vault_plan.hpp.
struct vault {
  static constexpr table where = table::vault;
  record_head head;
  std::string name;
  std::string uuid;  ///< marks what it has put there: it lets nothing else expire
  std::string description;
  string_map config;
  string_map secrets;  ///< its key, and what lets members in there
  /// Of the cluster, when somebody had it run last. In another one it rests: a cluster that was
  /// brought back, perhaps for a trial only, is not to push out what the real one has saved.
  std::uint64_t epoch = 0;
  bool operator==(const vault&) const = default;
};
#define FIELDS_vault(F)                                                         \
  F(name, Name), F(uuid, Uuid), F(description, Description), F(config, Config), \
      F(secrets, Secrets), F(epoch, Epoch)

/// How an instance, a volume or the cluster's records stand in a vault. head.project is the vault's
/// id.
struct vault_note {
  static constexpr table where = table::vault_note;
  record_head head;
  project_id home;    ///< none, as a vault has
  std::string name;   ///< stays when it is renamed; restic has it as the host of its backups
  std::string shown;  ///< PROJECT/INSTANCE, PROJECT/POOL/VOLUME
  std::string owner;  ///< name of the member that has it
  std::uint64_t tried_ms = 0;
  std::uint64_t saved_ms = 0;  ///< as its newest backup has it; 0: there is none
  std::uint64_t bytes = 0;     ///< that this has added there
  std::string saved_by;        ///< name of a member
  std::string error;           ///< of the last try
  std::uint64_t checked_ms = 0;
  std::uint64_t restored_ms = 0;  ///< when a check has last found it whole
  std::string check_error;
  std::vector<std::string> flawed;  ///< backups that lack files, until they are removed
  bool operator==(const vault_note&) const = default;
};
#define FIELDS_vault_note(F)                                                            \
  F(home, Home), F(name, Name), F(shown, Shown), F(owner, Owner), F(tried_ms, TriedMs), \
      F(saved_ms, SavedMs), F(bytes, Bytes), F(saved_by, SavedBy), F(error, Error),     \
      F(checked_ms, CheckedMs), F(restored_ms, RestoredMs), F(check_error, CheckError), \
      F(flawed, Flawed)

}  // namespace muster
