#pragma once
#include "schemas/state_view.hpp"

/// Reads the fencing settings of members and instances from the cluster state. Does no I/O.
namespace muster::fence {

/// Hidden configuration key of a member: the longest duration of its fencing lease, in ms. A member
/// whose lease expires stops its instances, so that they can start elsewhere. The instances of a
/// member without this key are not failed over.
constexpr const char* lease_key = "volatile.healing.lease";
/// Hidden configuration key of a member: the timeout of its watchdog, in ms. A failover waits this
/// long after the member's lease.
constexpr const char* watchdog_key = "volatile.healing.watchdog";
constexpr const char* suspended_key = "cluster.healing_suspended";
/// Configuration key of an instance. The owner sets it to the instance's generation (a counter that
/// rises when the owner changes) to confirm that it will stop the instance if it is cut off from
/// the cluster.
constexpr const char* guarded_key = "volatile.healing.guarded";

/// Returns whether the instance should fail over to another member when its owner is lost. Below
/// format level 12, an instance with snapshots is not recreated from its image.
bool wants_healing(const state_view& s, const instance& i);
/// Returns whether the instance's owner has confirmed that it will stop the instance when the
/// owner's fencing lease expires.
bool is_fencing_confirmed(const instance& i);
/// Returns whether the instance may fail over: its policy asks for failover, and its owner has
/// confirmed fencing.
bool may_be_healed(const state_view& s, const instance& i);

/// Returns how long the member may go on running its protected instances without a quorum, in ms;
/// 0 if it holds no lease.
std::uint64_t longest_lease_ms(const member& m);

/// Returns whether an operator has suspended fencing and failover.
bool is_failover_suspended(const state_view& s);

}  // namespace muster::fence
