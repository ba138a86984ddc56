#pragma once
#include "actors/vaults/restore_steps.hpp"

/// Restores a lost cluster from a vault, member by member. All functions block the calling thread,
/// and can be repeated.
namespace muster::workflows {

struct recovery_request {
  std::string member_name;
  /// Prefix of the uuid of the cluster to restore; may be empty if the vault has only one cluster.
  std::string cluster{};
  std::uint64_t at_ms = UINT64_MAX;
  /// Values that replace the saved member-specific keys of pools and networks.
  std::vector<member_key> keys{};
  bool ignores_space = false;
  bool is_dry_run = false;
};

/// Makes this empty server a member of the cluster whose records are in the vault.
/// @param given the vault as the user describes it; this server has no record of the vault yet
status restore_records(const context& ctx, const vault_job& job, const vault& given,
                       const recovery_request& request);
/// Updates the record of a paused vault (`own`) with the location and the secrets that the user has
/// given for the recovery.
result<vault> relocate_vault(const context& ctx, const vault_job& job, vault own,
                             const vault& given);
/// Restores the instances and volumes that this member has lost, and starts the instances that were
/// running. Once all members have their instances and volumes, the vault resumes its schedule.
status restore_member(const context& ctx, const vault_job& job, const vault& v,
                      const recovery_request& request);

}  // namespace muster::workflows
