#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/vaults/vault_jobs.hpp"

/// What this member puts into a vault. All of it blocks.
namespace muster::workflows {

inline constexpr const char* records_file_name = "cluster.backup";
/// In each backup: what the vault had of its project then, a name of a note a line.
inline constexpr const char* project_file_name = "project.txt";

/// An instance with its volumes as they are at one moment, or a volume: this member's own, or from
/// the replica that it holds. One at a time. @param waits else it says that it is busy
/// @param after_ms a replica has to be newer
saving_outcome save_here(const context& ctx, const vault_job& job, const vault& v,
                         const row_key& what, bool waits, std::uint64_t after_ms);
/// The file that `muster backup` writes.
saving_outcome save_records(const context& ctx, const vault_job& job, const vault& v);

}  // namespace muster::workflows
