#pragma once
#include "schemas/box/container.hpp"
#include "schemas/box/requests.hpp"
#include "schemas/vault_plan.hpp"

#include <functional>
#include <set>

/// Accesses a vault's repository through restic. All functions block the calling thread.
namespace muster::workflows {

/// A custom volume that is stored in the backup of an instance.
struct contained_volume {
  /// Identifies the volume across renames (see `volume_origin`); empty in backups of earlier
  /// releases.
  std::string origin;
  std::string shown;  ///< PROJECT/POOL/VOLUME
};

/// One backup in a vault's repository. restic calls a backup a snapshot.
struct saved_backup {
  std::string id;
  std::uint64_t time_ms = 0;
  std::string of;     ///< identifies the saved object across renames, like `vault_note::name`
  std::string shown;  ///< PROJECT/INSTANCE or PROJECT/POOL/VOLUME
  std::string owner;
  std::string cluster;  ///< uuid of the cluster that made the backup
  std::string vault_name;
  std::vector<contained_volume> volumes{};
  /// Whether `volumes` is filled in; backups of earlier releases list their volumes only in
  /// record.json.
  bool lists_volumes = true;
  std::string vault_uuid{};
  std::string attempt{};  ///< see `attempt_name`; empty in backups of earlier releases
  /// Identifies the boot of the owner and the lineage of the files. Empty in the backup of a
  /// replica, and in backups of earlier releases.
  std::string boot{};
};

struct saving_outcome {
  /// Id of the new backup; if `error` is set too, the backup is incomplete and must be removed.
  std::string id{};
  std::uint64_t bytes = 0;
  std::uint64_t time_ms = 0;
  std::string error{};
};

class repository {
public:
  /// Prepares access to the repository of the vault `of`.
  /// @param keep_going is polled while restic runs; if it returns an error, restic is aborted
  repository(std::string data_dir, vault of, std::function<status()> keep_going = {})
      : data_dir_(std::move(data_dir)), of_(std::move(of)), keep_going_(std::move(keep_going)) {}

  /// Returns whether a repository is at the vault's location. A wrong key is an error.
  [[nodiscard]] result<bool> exists() const;
  [[nodiscard]] status create() const;
  /// Checks that the repository exists and accepts the key. Removes the locks of dead processes.
  [[nodiscard]] status open() const;
  /// Creates a backup.
  /// @param shown the files to expose to restic
  /// @param what the backup's metadata, without an id; a time of 0 means the current time
  /// @param excluded patterns of the paths to leave out of the backup
  /// @param parent the backup that has the content of the placeholders of disk parts. If it is
  /// empty, restic reads all files. If it is not set, restic skips the files whose metadata is the
  /// same as in the newest backup.
  [[nodiscard]] saving_outcome save(const box::restic& shown, const saved_backup& what,
                                    const std::vector<std::string>& excluded = {},
                                    const std::optional<std::string>& parent = {}) const;
  /// Lists the backups, the newest first.
  [[nodiscard]] result<std::vector<saved_backup>> list() const;
  [[nodiscard]] result<std::string> read(const std::string& id, const std::string& file) const;
  /// Restores the backup `id` into the directories that `into` exposes to restic, or into the
  /// directory that `into.written` names.
  /// @param only the paths in the backup to restore; empty: all
  [[nodiscard]] status restore(const std::string& id, box::restic into,
                               const std::vector<std::string>& only) const;
  /// Reads a backup completely and compares it with its digests, without writing it anywhere. Then
  /// checks the structure of the repository.
  [[nodiscard]] status check(const std::string& id) const;
  /// Adds `key` as a further key of the repository. Returns restic's id of the vault's current key.
  [[nodiscard]] result<std::string> add_key(const std::string& key) const;
  [[nodiscard]] status remove_key(const std::string& id) const;
  /// Removes the incomplete backups `flawed`, then this vault's backups that its `keep` setting
  /// does not retain, and frees their space.
  /// @param only if set, `keep` applies only to the backups of these objects
  [[nodiscard]] status prune(const std::vector<std::string>& flawed,
                             const std::optional<std::set<std::string>>& only = {}) const;

private:
  [[nodiscard]] status check_parts_unchanged(const std::string& parent,
                                             const std::string& id) const;
  result<std::string> run(std::vector<std::string> words, box::restic w = {},
                          std::string* said = nullptr) const;

  std::string data_dir_;
  vault of_;
  std::function<status()> keep_going_;
};

/// Identifies the backup that a member makes in a job. The name is in `vault_note::flawed` from
/// before the backup begins until the member has reported the backup as complete.
std::string attempt_name(const std::string& job, member_id by);
bool is_attempt_name(std::string_view flawed);

/// Returns a restic pattern that matches only this path.
std::string as_pattern(const std::string& path);

}  // namespace muster::workflows
