#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/attached_volumes.hpp"

namespace muster::state {

constexpr const char* promotion_awaited = "Instance awaits the promotion of a replica";

/// The configuration key that marks a volume whose files exist only inside an instance's replicas.
/// Its value is the id of that instance.
constexpr const char* kept_for_key = "volatile.kept_for";

/// Returns the instance whose replicas hold the only copy of the volume, if there is one.
std::optional<instance> instance_keeping(const state_view& s, const volume& v);
/// Returns those volumes of the instance that exist only inside its replicas.
std::vector<attached_volume> kept_volumes_of(const state_view& s, const instance& i);

/// When a member is removed, keeps those of its instances that have replicas in the cluster state,
/// together with their volumes, and raises a warning for each instance. See `awaits_promotion`.
/// Returns the names of these instances, separated by commas.
std::string keep_replicated_instances(transaction& tx, const member& gone);

}  // namespace muster::state
