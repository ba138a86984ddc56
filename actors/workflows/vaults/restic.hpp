#pragma once
#include "actors/instances/container.hpp"
#include "schemas/vault_plan.hpp"

#include <functional>

/// Accesses a vault's repository through restic. All functions block.
namespace muster::workflows {

/// A custom volume that is stored in the backup of an instance.
struct contained_volume {
  std::string origin;  ///< see `volume_origin`; empty in backups of earlier releases
  std::string shown;   ///< PROJECT/POOL/VOLUME
};

/// A backup; restic calls it a snapshot.
struct saved_backup {
  std::string id;
  std::uint64_t time_ms = 0;
  std::string of;     ///< as `vault_note::name`
  std::string shown;  ///< as `vault_note::shown`
  std::string owner;
  std::string cluster;  ///< uuid
  std::string vault_name;
  std::vector<contained_volume> volumes{};
  bool lists_volumes = true;  ///< false in backups of earlier releases: see their record.json
  std::string vault_uuid{};
};

struct saving_outcome {
  std::string id{};  ///< if set with an error: an incomplete backup to remove
  std::uint64_t bytes = 0;
  std::uint64_t time_ms = 0;
  std::string error{};
};

class repository {
public:
  /// @param keep_going polled during work; an error aborts the work
  repository(std::string data_dir, vault of, std::function<status()> keep_going = {})
      : data_dir_(std::move(data_dir)), of_(std::move(of)), keep_going_(std::move(keep_going)) {}

  /// Returns whether a repository is at the vault's location. A wrong key is an error.
  [[nodiscard]] result<bool> exists() const;
  [[nodiscard]] status create() const;
  /// Checks that the repository exists and accepts the key. Removes the locks of dead processes.
  [[nodiscard]] status open() const;
  /// Creates a backup.
  /// @param shown the files to save: see trees/restic_command.hpp
  /// @param what the backup's metadata, without an id; time 0: now
  /// @param excluded patterns of paths in the backup
  [[nodiscard]] saving_outcome save(const instances::helper_wish& shown, const saved_backup& what,
                                    const std::vector<std::string>& excluded = {}) const;
  /// Lists the backups, the newest first.
  [[nodiscard]] result<std::vector<saved_backup>> list() const;
  [[nodiscard]] result<std::string> read(const std::string& id, const std::string& file) const;
  /// Restores a backup into the files that `into` exposes, or into its directory `written`.
  /// @param only paths in the backup; empty: all
  [[nodiscard]] status restore(const std::string& id, instances::helper_wish into,
                               const std::vector<std::string>& only) const;
  /// Reads a backup completely and compares it with its digests, without writing it anywhere. Then
  /// checks the structure of the repository.
  [[nodiscard]] status check(const std::string& id) const;
  /// Makes `key` open the repository, too. Returns the id of the key that the vault has now.
  [[nodiscard]] result<std::string> add_key(const std::string& key) const;
  [[nodiscard]] status remove_key(const std::string& id) const;
  /// Removes the `flawed` backups, then this vault's backups that `keep` does not retain, and frees
  /// their space.
  [[nodiscard]] status prune(const std::vector<std::string>& flawed) const;

private:
  result<std::string> run(std::vector<std::string> words, instances::helper_wish w = {},
                          std::string* said = nullptr) const;

  std::string data_dir_;
  vault of_;
  std::function<status()> keep_going_;
};

/// Returns a restic pattern that matches only this path.
std::string as_pattern(const std::string& path);

}  // namespace muster::workflows
