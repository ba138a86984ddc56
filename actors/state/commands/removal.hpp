#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

bool is_only_at(const image& i, member_id where);
/// Whether a member can be removed without force. @errors errc::refused with Incus's text.
status check_holds_nothing(const state_view& state, member_id who);

/// An image takes its aliases along, a project its default profile, instances and volumes what is
/// kept of them.
void erase_dependents(transaction& tx, const object& row);

/// Deletes the record of a volume that existed only inside a replica which is not used.
void erase_kept_volume(transaction& tx, const volume& v);
/// Handles a volume that has waited for a promotion together with an instance which no longer has
/// it. The volume goes on waiting by itself if it has a replica, and is deleted otherwise.
void release_kept_volume(transaction& tx, const volume& v);

/// The server is told when it comes back. @param by who did it, as it will be shown.
void remember_removed(transaction& tx, const std::string& by, const member& gone, bool force);

/// Deletes a `removed_member` and the warnings about that server.
void forget_removed(transaction& tx, const row_key& removed);

}  // namespace muster::state
