#pragma once
#include "actors/workflows/context.hpp"

/// Creates, starts and retires single replicas of applications. All functions block the calling
/// thread.
namespace muster::workflows {

/// Returns whether the replica's first start is outstanding, or has failed.
bool has_never_run(const instance& replica);

/// Creates and starts a replica of the revision `from`.
/// @param latest the newest revision, which lists where the application's data is
status add_replica(const context& ctx, const caller& by, const profile& p,
                   const application_revision& from, const application_revision& latest);
/// Checks that a replica of the revision could take the place of `predecessor`.
status check_successor(const context& ctx, const profile& p, const application_revision& latest,
                       const instance& predecessor);
/// Takes the replica out of the load balancers, waits for `drain`, then stops and deletes it.
/// @param successor the revision that replaces the replica in place, or 0: see succession.hpp
status retire_replica(const context& ctx, const caller& by, const instance& replica,
                      std::chrono::seconds drain, std::uint64_t successor);
/// Finds one replica that an earlier release created, and copies the settings of `revision` into
/// the replica's own configuration. The replica keeps running. Returns whether there was such a
/// replica.
result<bool> pin_earlier_replica(const context& ctx, const std::vector<instance>& replicas,
                                 const application_revision& revision);

/// Stops and deletes a retired replica of this member, or starts one that has never run.
status reconcile_replica(const context& ctx, const caller& by, const row_key& key);
/// Asks the replica's member to call `reconcile_replica`.
status request_replica_reconcile(const context& ctx, const caller& by, const instance& replica);

/// Returns whether an evacuation waits for the leader to replace this instance with a new replica.
/// The evacuation does not wait if it was asked only to stop instances.
bool waits_for_successor(const state_view& s, const instance& i, const evacuation_step& step);
/// Waits until the leader has replaced and deleted the replica.
/// @errors errc::refused, errc::timed_out, with the reason why the replica was not replaced
status await_replacement(const context& ctx, const instance& replica);

}  // namespace muster::workflows
