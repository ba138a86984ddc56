#pragma once
#include "actors/workflows/vaults/restore_request.hpp"
#include "actors/workflows/vaults/vault_jobs.hpp"

/// Carries out one step of a restore on this member. Nothing that exists is replaced.
namespace muster::workflows {

/// Plans the step and, unless it is a dry run, stores and executes it. An instance and its volumes
/// are restored together or not at all. Blocks. Returns a report for the user.
result<std::string> restore_locally(const context& ctx, const vault_job& job, const vault& v,
                                    const restore_request& request);
/// Removes the records that a restore had created when this member was killed. Blocks.
status roll_back_interrupted_restore(const context& ctx);

}  // namespace muster::workflows
