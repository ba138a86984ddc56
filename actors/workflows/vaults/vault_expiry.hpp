#pragma once
#include "actors/workflows/vaults/vault_jobs.hpp"

/// What a run does about instances and volumes that the vault has saved, and that no longer exist.
namespace muster::workflows {

/// Deletes the notes of objects that the vault no longer saves; their backups stay. An object that
/// was lost with its member becomes an outstanding step of a restore instead. Blocks.
void drop_outdated_notes(const context& ctx, const caller& by, const state_view& s, const vault& v,
                         const std::vector<vault_subject>& subjects);
/// Notes which origins are deleted, and returns the ids of the backups of those that have been
/// deleted for longer than `expire`. Blocks.
result<std::vector<std::string>> expired_backups(const context& ctx, const vault_job& job,
                                                 const vault& v);

}  // namespace muster::workflows
