#pragma once
#include "actors/state/transaction.hpp"

/// Keeps an instance's replicas and failover across changes that are about something else. Except
/// for `add_protection_keys`, the functions need `feature::problem_records` to have an effect.
namespace muster::state {

/// Gives a restored instance the keys `cluster.replicas*` and `cluster.healing` that were in effect
/// before the restore. A value from a profile that the snapshot lacks becomes the instance's own.
void keep_protection(const state_view& s, const instance& before, instance& restored);
/// Copies the keys `cluster.replicas*` and `cluster.healing` that `to` lacks, at any level.
void add_protection_keys(const string_map& from, string_map& to);
/// Raises a warning if the change has weakened the protection, without changing one of those keys.
void warn_of_lost_protection(transaction& tx, const instance& before, const instance& after);
/// Returns whether the instance of such a warning has its former protection again.
bool has_regained_protection(const state_view& s, const warning& lost);

}  // namespace muster::state
