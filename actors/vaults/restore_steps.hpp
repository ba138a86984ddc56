#pragma once
#include "actors/vaults/backup_origins.hpp"
#include "actors/vaults/restore_request.hpp"
#include "actors/vaults/vault_runs.hpp"

/// Decides which backups of a vault are restored, and on which members. All functions block the
/// calling thread.
namespace muster::workflows {

/// What a user has asked to restore.
struct restore_selection {
  /// Selects the backups; without a name and an id, the whole project is restored; `query.member`
  /// is the target member.
  backup_query query;
  std::string as{};
  restore_request options{};  ///< the project, mappings and flags that apply to every step
};

struct restore_step {
  restore_request request;
  member on;
};

/// Selects the backup for a name or an id.
/// @errors see `resolve_backup`
result<found_backup> find_backup(const context& ctx, const vault_job& job, const vault& v,
                                 const backup_query& query);
/// Builds the request that restores the backup `found` with the user's options.
restore_request request_for(const found_backup& found, const restore_selection& request);
/// Stores all restore steps in the cluster state, then executes them. A step that fails stays
/// outstanding, and does not hold up the other steps.
/// @param failures the number of objects that the caller has already reported as not restorable
status run_restore_steps(const context& ctx, const vault_job& job, const vault& v,
                         const std::vector<restore_step>& steps, std::size_t failures);
/// Restores an instance, a volume or a whole project; instances are left stopped. When a project is
/// restored, existing objects stay unchanged, and objects that were deleted before the last backup
/// run stay deleted.
status restore_from(const context& ctx, const vault_job& job, const vault& v,
                    const restore_selection& request);

}  // namespace muster::workflows
