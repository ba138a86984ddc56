#pragma once
#include "schemas/state_view.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/owners/settled_clock.hpp"

#include <optional>

/// What is due about the snapshots and backups of an instance, and about files that no record
/// names.
namespace muster::instances {

std::string snapshot_tree(const instance_snapshot& s);
/// DIR/backups/instances/UUID
std::string backups_directory(const std::string& data_dir, const std::string& instance_uuid);
std::string backup_path(const std::string& data_dir, const instance& of, const backup& b);

/// The name under which the removal of what `upkeep` lists is recorded as a job.
constexpr const char* instance_cleanup_task =
    "delete expired snapshots, backups and leftover files";

struct upkeep {
  std::vector<object> expired;     ///< rows
  std::vector<std::string> trees;  ///< folders that nobody names
  std::vector<std::string> files;  ///< of backups
  [[nodiscard]] bool is_due() const { return !expired.empty() || !trees.empty() || !files.empty(); }
};
/// The snapshot that `snapshots.schedule` wants in this minute; none: none is due, or the server
/// may have taken it before it was started again. Others that somebody takes do not count.
/// @param began_ms this run of the server. @errors errc::bad_request: the pattern gives no name
result<std::optional<instance_snapshot>> scheduled_snapshot(const state_view& s,
                                                            const instance& row, bool is_running,
                                                            std::uint64_t began_ms,
                                                            std::uint64_t now_ms);
/// Returns the snapshot that replaces a scheduled snapshot that has failed.
result<std::optional<instance_snapshot>> repeated_snapshot(const state_view& s, const instance& row,
                                                           std::uint64_t now_ms);
/// The one that it wants of an instance that is about to start: `@startup`.
result<std::optional<instance_snapshot>> start_snapshot(const state_view& s, const instance& row,
                                                        std::uint64_t now_ms);
/// A folder that this server has not begun is its own from now on, but for what lies in it unnamed.
upkeep upkeep_of(const state_view& s, const instance& row, const std::string& data_dir,
                 const storage::settled_time& now);
/// Moves the files of interrupted backups to the trash, on a member that the instance has left.
/// The upkeep would do so later, but runs only on the instance's owner.
status discard_unrecorded_backups(const state_view& s, instance left, const std::string& data_dir);

}  // namespace muster::instances
