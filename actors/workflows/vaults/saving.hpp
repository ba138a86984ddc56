#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/vaults/vault_jobs.hpp"

/// Saves this member's data to a vault. All functions block.
namespace muster::workflows {

inline constexpr const char* records_file_name = "cluster.backup";
/// File in each backup that lists what the vault then held of the project, one note name per line.
inline constexpr const char* project_file_name = "project.txt";

/// Saves a volume, or an instance with its volumes at one point in time, from this member's own
/// files or from a replica that it holds. One backup runs at a time.
/// @param waits false: report busy instead of waiting
/// @param after_ms a replica must be newer than this
saving_outcome save_locally(const context& ctx, const vault_job& job, const vault& v,
                            const row_key& what, bool waits, std::uint64_t after_ms);
/// Saves the cluster state, as the file that `muster backup` writes.
saving_outcome save_records(const context& ctx, const vault_job& job, const vault& v);

}  // namespace muster::workflows
