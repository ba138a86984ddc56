#pragma once
#include "actors/vaults/vault_jobs.hpp"
#include "actors/workflows/context.hpp"
#include "storage/threads/resource_lock.hpp"

/// The leader's work on vaults: it tells members to back up their data, expires old backups, and
/// periodically verifies a backup.
namespace muster::workflows {

/// Takes the lock that allows only one backup run, check or key rotation of a vault at a time on
/// this member.
/// @errors errc::busy after 60 hours; errc::refused if the job is cancelled
result<storage::resource_lock> lock_vault(const vault_job& job, object_id id);
/// Reads the current record of a vault.
result<vault> current_vault(const context& ctx, object_id id);
/// Resumes the schedule of a vault that was paused by a recovery of the cluster (see
/// `vault::epoch`).
status resume_vault(const context& ctx, const caller& by, object_id id);
/// Runs the vault's backups, after waiting for a run or check that is in progress. Blocks the
/// calling thread.
/// @param is_requested true if a user requested the run, which then saves everything; a scheduled
/// run saves only what was not yet saved in this period
status run_vault(const context& ctx, const vault_job& job, object_id id, bool is_requested);
/// Reads and verifies the backup that has waited longest for a check. Blocks the calling thread.
status check_vault(const context& ctx, const vault_job& job, object_id id);
/// Returns the vault's complete backups, the newest first. Blocks the calling thread.
result<std::vector<saved_backup>> backups_in(const context& ctx, const repository& repo,
                                             const vault& v);

void advise_on_records(const context& ctx, const vault& v);
/// Returns whether `advise_on_records` would raise or resolve the warning.
bool is_advice_outdated(const context& ctx, const state_view& s, const vault& v);
/// Returns whether the lock of `lock_vault` is held.
bool is_vault_busy(object_id id);

}  // namespace muster::workflows
