#pragma once
#include "actors/workflows/context.hpp"

/// The request for one step of a restore, which restores either an instance with its volumes or a
/// single volume. Until a step is complete, it is stored in the cluster state as a `vault_note`
/// record.
namespace muster::workflows {

/// Replacements of pool or network names. The empty key stands for all other names.
struct name_mapping {
  string_map names{};
  /// Parses "NEW" and "OLD=NEW".
  /// @errors errc::bad_request
  static result<name_mapping> parse(const std::vector<std::string>& words);
  [[nodiscard]] std::string operator()(const std::string& name) const;
};

struct restore_request {
  std::string id{};           ///< id of the backup
  std::uint64_t time_ms = 0;  ///< time of the backup
  std::string origin{};       ///< identifies the saved object across renames
  std::string volume{};   ///< POOL/VOLUME, to restore only this volume from an instance's backup
  std::string project{};  ///< destination project; empty: the project in the backup
  std::string name{};     ///< destination name; empty: the name in the backup
  name_mapping pools{};
  name_mapping networks{};
  /// Whether the restored object gets a new identity, and copies of its volumes.
  bool is_copy = false;
  /// Whether volumes are restored from the backup even if they still exist.
  bool copies_volumes = false;
  /// Whether the step is part of restoring a project or a member, whose instances may share
  /// volumes.
  bool is_one_of_many = false;
  /// Whether to start the instance if it was running at the time of the backup.
  bool starts = false;
  bool ignores_space = false;
  bool is_dry_run = false;
  /// The destination as PROJECT/NAME or PROJECT/POOL/NAME, which names the stored step; if empty,
  /// no step is stored.
  std::string step{};
};

std::string restore_step_name(const std::string& origin, const std::string& destination);
bool is_outstanding(const state_view& s, const vault& v, const std::string& origin,
                    const std::string& destination);
/// Records in the cluster state that the restore step is outstanding on a member, with the error of
/// its last attempt.
status store_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request, const std::string& member_name,
                          const std::string& error = {});
/// Adds the error to the stored restore step, unless another restore has completed that step
/// meanwhile.
void record_restore_failure(const context& ctx, const caller& by, const vault& v,
                            const restore_request& request, const std::string& member_name,
                            const std::string& error);
status erase_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request);

}  // namespace muster::workflows
