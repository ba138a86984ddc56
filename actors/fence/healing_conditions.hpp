#pragma once
#include "schemas/state_view.hpp"

/// Reads the fencing settings of members and instances from the cluster state. Pure.
namespace muster::fence {

/// Hidden key of a member: the longest duration of its lease, in ms. A member without it is not
/// failed over.
constexpr const char* lease_key = "volatile.healing.lease";
/// Key of an instance: the generation that its owner fences.
constexpr const char* guarded_key = "volatile.healing.guarded";

/// Returns whether the instance is to run elsewhere when its member is lost. An instance with
/// snapshots is never recreated, because it would lose them.
bool wants_healing(const state_view& s, const instance& i);
/// Returns whether the owner has confirmed that it stops the instance when its lease ends.
bool is_fencing_confirmed(const instance& i);
/// Returns whether the instance wants a failover and is fenced.
bool may_be_healed(const state_view& s, const instance& i);

}  // namespace muster::fence
