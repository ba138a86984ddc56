#pragma once
#include "actors/workflows/vaults/vault_jobs.hpp"

/// Creates and changes vaults. All of it blocks.
namespace muster::workflows {

/// What `create_vault` may do where it finds no repository.
enum class new_repository : unsigned char { allowed, not_on_own_disk, refused };

/// Creates the record, and opens or creates the repository. Reports which of the two it did.
status create_vault(const context& ctx, const vault_job& job, vault v, new_repository rule);
/// Replaces a vault's record. Another location or key has to open a repository first.
/// @param sets_records the request names the key `records`
status change_vault(const context& ctx, const vault_job& job, const vault& old, vault next,
                    bool sets_records);
/// Replaces the key in the repository and in the record. @param key empty: a random one
status rotate_vault_key(const context& ctx, const vault_job& job, object_id id, std::string key);
/// Cancels the vault's runs, checks and restores on all members.
/// @param drops_steps also deletes the outstanding steps of restores
status cancel_vault_work(const context& ctx, const vault_job& job, object_id id, bool drops_steps);

}  // namespace muster::workflows
