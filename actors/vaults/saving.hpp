#pragma once
#include "actors/vaults/vault_jobs.hpp"
#include "actors/workflows/context.hpp"

/// Saves this member's data to a vault. All functions block the calling thread.
namespace muster::workflows {

inline constexpr const char* records_file_name = "cluster.backup";
/// The file in each backup that lists the project's instances and volumes which the vault covered
/// at that time, one `vault_note::name` per line.
inline constexpr const char* project_file_name = "project.txt";

/// How many backups a member makes at once, for different vaults. Each needs a copy of its files.
inline constexpr std::size_t backups_at_once_max = 4;

/// Backs up a volume, or an instance with its volumes at one point in time, from this member's own
/// files or from a replica that this member holds. One backup of each vault runs at a time.
/// @param waits whether to wait for a running backup, instead of reporting that the member is busy
/// @param after_ms a replica is used only if it is newer than this time
saving_outcome save_locally(const context& ctx, const vault_job& job, const vault& v,
                            const row_key& what, bool waits, std::uint64_t after_ms);
/// Saves the cluster state, as the file that `muster backup` writes.
saving_outcome save_records(const context& ctx, const vault_job& job, const vault& v);

}  // namespace muster::workflows
