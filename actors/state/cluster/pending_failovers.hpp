#pragma once
#include "actors/state/transaction.hpp"

/// Keeps the records of protected instances that a former member may still run.
namespace muster::state {

/// Creates a `pending_failover` for each protected instance of the member.
/// @param promotes whether the leader is to promote the replicas of those that were running
void begin_pending_failovers(transaction& tx, const member& former, bool promotes);
/// Stores the record, or deletes it if nothing is pending.
void put_pending_failover(transaction& tx, const pending_failover& next);
/// Records that the instance needs no promotion by the leader any more.
void end_awaited_promotion(transaction& tx, object_id instance);

}  // namespace muster::state
