#pragma once
#include "actors/workflows/vaults/backup_origins.hpp"
#include "actors/workflows/vaults/restore_request.hpp"
#include "actors/workflows/vaults/vault_runs.hpp"

/// Decides which backups of a vault are restored, and on which members. All of it blocks.
namespace muster::workflows {

/// What a user has asked to restore.
struct restore_selection {
  backup_query query;  ///< without name and id: all of its project. `member` is the target
  std::string as{};
  restore_request options{};  ///< its project, mappings and flags hold for each step
};

struct restore_step {
  restore_request request;
  member on;
};

/// Selects the backup for a name or an id. @errors see `resolve_backup`
result<found_backup> find_backup(const context& ctx, const vault_job& job, const vault& v,
                                 const backup_query& query);
/// Returns the request that restores a backup as `request` says.
restore_request request_for(const found_backup& found, const restore_selection& request);
/// Stores all steps, then executes them. One that fails holds up no other, and stays outstanding.
/// @param failures objects that the caller has already reported as not restorable
status run_restore_steps(const context& ctx, const vault_job& job, const vault& v,
                         const std::vector<restore_step>& steps, std::size_t failures);
/// Restores an instance, a volume or a project, stopped. Of a project, what exists stays as it is,
/// and what had been deleted before its last backups stays deleted.
status restore_from(const context& ctx, const vault_job& job, const vault& v,
                    const restore_selection& request);

}  // namespace muster::workflows
