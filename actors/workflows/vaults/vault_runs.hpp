#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"
#include "actors/workflows/vaults/vault_jobs.hpp"

/// The leader's work on vaults: it has members save their data, expires old backups, and verifies a
/// backup periodically.
namespace muster::workflows {

inline constexpr const char* vault_failed = "Backup to a vault has failed";
inline constexpr const char* vault_unrestorable = "Backup in a vault could not be restored";
/// Advisory: a scoped vault of an earlier release still saves the cluster's records.
inline constexpr const char* vault_holds_secrets =
    "Vault for part of the cluster holds all its secrets";

/// Excludes runs, checks and key rotations of a vault on this member from each other.
/// @errors errc::busy after 60 hours; the job's cancellation
result<std::unique_lock<std::timed_mutex>> lock_vault(const vault_job& job, object_id id);
/// Reads the current record of a vault.
result<vault> current_vault(const context& ctx, object_id id);
/// Resumes a paused vault: see `vault::epoch`.
status resume_vault(const context& ctx, const caller& by, object_id id);
/// Runs the vault's backups, after waiting for a run or check that is in progress. Blocks.
/// @param is_asked true: save everything; false: only what was not yet saved in this period
status run_vault(const context& ctx, const vault_job& job, object_id id, bool is_asked);
/// Reads and verifies the backup that has waited longest for a check. Blocks.
status check_vault(const context& ctx, const vault_job& job, object_id id);
/// Returns the vault's complete backups, the newest first. Blocks.
result<std::vector<saved_backup>> backups_in(const context& ctx, const repository& repo,
                                             const vault& v);

/// Has a member, possibly this one, do long work for a vault, and returns its answer. See
/// http/resources/vaults/. Blocks.
result<std::string> request_vault_work(const context& ctx, const vault_job& job, const member& who,
                                       const vault& v, string_map parameters);
/// Serves `request_vault_work` on the member that was asked.
result<std::string> serve_vault_work(const context& ctx, const caller& by, object_id id,
                                     const string_map& parameters);

/// Begins runs and checks when they are due.
periodic_settings make_vault_scheduler(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows
