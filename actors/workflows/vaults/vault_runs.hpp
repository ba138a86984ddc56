#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"
#include "actors/workflows/vaults/vault_jobs.hpp"

/// What the leader does about vaults: it has members save what they have, lets old backups go, and
/// has one restored now and then.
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
result<vault> vault_now(const context& ctx, object_id id);
/// It rests no more: see `vault::epoch`.
status wake_vault(const context& ctx, const caller& by, object_id id);
/// Waits for a run or check that is under way. Blocks. @param is_asked all is saved; else what has
/// not been saved in this turn
status run_vault(const context& ctx, const vault_job& job, object_id id, bool is_asked);
/// The backup that has waited longest for it is read completely and verified. Blocks.
status check_vault(const context& ctx, const vault_job& job, object_id id);
/// All that it has and that lack nothing, the newest first. Blocks.
result<std::vector<saved_backup>> backups_in(const context& ctx, const repository& repo,
                                             const vault& v);

/// Has a member, also this one, do long work for a vault: see http/resources/vaults/. Gives what it
/// answers. Blocks.
result<std::string> ask_for_vault(const context& ctx, const vault_job& job, const member& who,
                                  const vault& v, string_map parameters);
/// Its side of that.
result<std::string> work_for_vault(const context& ctx, const caller& by, object_id id,
                                   const string_map& parameters);

/// Begins runs and checks when they are due.
periodic_settings vault_keeper_of(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows
