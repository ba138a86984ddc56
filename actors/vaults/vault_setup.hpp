#pragma once
#include "actors/vaults/vault_jobs.hpp"

/// Creates and changes vaults. All functions block the calling thread.
namespace muster::workflows {

/// Whether `create_vault` may create a repository if it finds none at the vault's location.
enum class new_repository : unsigned char { allowed, not_on_own_disk, refused };

/// Creates a vault's record, and opens or creates its repository. The job's output says whether the
/// repository is new.
status create_vault(const context& ctx, const vault_job& job, vault v, new_repository rule);
/// Replaces a vault's record. A changed location or key is accepted only if it opens a repository.
/// @param sets_records whether the request sets the key `records` explicitly
status change_vault(const context& ctx, const vault_job& job, const vault& old, vault next,
                    bool sets_records);
/// Replaces the vault's encryption key, in the repository and in the record.
/// @param key the new key; if empty, a random key is generated
status rotate_vault_key(const context& ctx, const vault_job& job, object_id id, std::string key);
/// Cancels the vault's backup runs, checks and restores on all members.
/// @param drops_steps whether to delete the outstanding restore steps too
status cancel_vault_work(const context& ctx, const vault_job& job, object_id id, bool drops_steps);

}  // namespace muster::workflows
