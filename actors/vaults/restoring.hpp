#pragma once
#include "actors/vaults/restore_request.hpp"
#include "actors/vaults/vault_jobs.hpp"

/// Carries out one step of a restore on this member. Nothing that exists is replaced.
namespace muster::workflows {

/// Plans one restore step and, unless it is a dry run, stores and executes the step. An instance
/// and its volumes are restored together or not at all. Blocks the calling thread. Returns a report
/// for the user.
result<std::string> restore_locally(const context& ctx, const vault_job& job, const vault& v,
                                    const restore_request& request);
/// Removes the records that an unfinished restore had created before the daemon was killed. Blocks
/// the calling thread.
status roll_back_interrupted_restore(const context& ctx);
/// Returns whether a restore is being committed, or was interrupted at that point.
bool has_restore_journal(const context& ctx);

}  // namespace muster::workflows
