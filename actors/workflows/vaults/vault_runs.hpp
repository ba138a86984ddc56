#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/periodic.hpp"
#include "actors/workflows/vaults/restic.hpp"

/// What the leader does about vaults: it has members save what they have, lets old backups go, and
/// has one restored now and then.
namespace muster::workflows {

inline constexpr const char* vault_failed = "Backup to a vault has failed";
inline constexpr const char* vault_unrestorable = "Backup in a vault could not be restored";

/// Long work says what it has done, a line each. From any thread.
using vault_teller = std::function<void(const std::string&)>;

/// Its record, and its repository if there is none. Blocks.
status create_vault(const context& ctx, const caller& by, vault v);
/// It rests no more: see `vault::epoch`.
status wake_vault(const context& ctx, const caller& by, object_id id);
/// Waits for a run or check that is under way. Blocks. @param is_asked all is saved; else what has
/// not been saved in this turn
status run_vault(const context& ctx, const caller& by, object_id id, bool is_asked,
                 const vault_teller& tell);
/// The backup that has waited longest for it is restored, compared and deleted. Blocks.
status check_vault(const context& ctx, const caller& by, object_id id, const vault_teller& tell);
/// All that it has and that lack nothing, the newest first. Blocks.
result<std::vector<saved_backup>> backups_in(const context& ctx, const vault& v);

/// Has a member, also this one, do long work for a vault: see http/resources/vaults/. Gives what it
/// answers. Blocks.
result<std::string> ask_for_vault(const context& ctx, const caller& by, const member& who,
                                  const vault& v, const string_map& parameters);
/// Its side of that.
result<std::string> work_for_vault(const context& ctx, const caller& by, object_id id,
                                   const string_map& parameters);

/// Begins runs and checks when they are due.
periodic_settings vault_keeper_of(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows
