#pragma once
#include "actors/vaults/vault_jobs.hpp"

/// Handles, during a backup run, the instances and volumes that the vault has saved but that no
/// longer exist.
namespace muster::workflows {

/// Deletes the backup status records (`vault_note`) of objects that the vault does not save any
/// more; their backups stay. If an object was lost together with its member, records instead that
/// the object still has to be restored. Blocks the calling thread.
void delete_outdated_status_records(const context& ctx, const caller& by, const state_view& s,
                                    const vault& v, const std::vector<vault_subject>& subjects);
/// Records which saved objects have been deleted, and returns the ids of the backups of objects
/// that have been deleted for longer than the vault's `expire` setting. Blocks the calling thread.
result<std::vector<std::string>> expired_backups(const context& ctx, const vault_job& job,
                                                 const vault& v);

}  // namespace muster::workflows
