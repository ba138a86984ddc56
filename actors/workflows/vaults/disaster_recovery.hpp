#pragma once
#include "actors/workflows/vaults/restore_steps.hpp"

/// Restores a lost cluster from a vault, member by member. All of it blocks, and can be repeated.
namespace muster::workflows {

struct recovery_request {
  std::string member_name;
  std::string cluster{};  ///< prefix of its uuid; empty: the vault has only one
  std::uint64_t at_ms = UINT64_MAX;
  std::vector<member_key> keys{};  ///< replace the member's own keys of pools and networks
  bool ignores_space = false;
  bool is_dry_run = false;
};

/// Makes this empty server a member of the cluster whose records are in the vault.
/// @param given has no record here
status restore_records(const context& ctx, const vault_job& job, const vault& given,
                       const recovery_request& request);
/// Gives a paused vault the location and the secrets with which it was opened for the recovery.
result<vault> relocate_vault(const context& ctx, const vault_job& job, vault own,
                             const vault& given);
/// Restores what this member has lost, and starts what was running. Once all members have their
/// instances and volumes, the vault resumes its schedule.
status restore_member(const context& ctx, const vault_job& job, const vault& v,
                      const recovery_request& request);

}  // namespace muster::workflows
