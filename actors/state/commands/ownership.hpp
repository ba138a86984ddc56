#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// The instance key with which an owner that is online gives the instance up for a failover. The
/// value is the instance's generation.
constexpr const char* surrender_key = "volatile.healing.surrendered";
/// Returns whether the owner has stopped the instance and has given it up. The owner changes
/// `instance::wanted` before any start, so the log orders that start and the failover.
bool is_surrendered(const state_view& s, const instance& row);

/// Checks that the instance may still fail over. Since the leader decided on the failover, the
/// instance's member may have come back, or a user may have stopped the instance.
status check_lost(const transaction& tx, const instance& row, std::uint64_t generation);
/// Makes another member the owner of the instance, and increments the instance's generation. No
/// replica counts as complete for the new generation yet. The instance's backups stay on the former
/// owner. The caller stores the record.
void change_owner(transaction& tx, instance& row, member_id owner);
/// Restores the power state that the instance had before a restart or a move stopped it
/// temporarily. Used when a lost member could not finish that operation.
void resume_intent(transaction& tx, instance& row);

}  // namespace muster::state
