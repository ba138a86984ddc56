#pragma once
#include "actors/workflows/context.hpp"

/// The conditions that rolling maintenance waits for. Each fails with errc::busy and the reason
/// while it is not met. These functions block.
namespace muster::maintenance {

/// Checks that the cluster keeps its quorum without this member, and that other members can take
/// its instances.
status check_can_spare(const workflows::context& ctx, const state_view& s, const member& me);
/// Checks that this member is online, and has set up its pools and networks.
status check_healthy(const workflows::context& ctx, const state_view& s, const member& me);
/// Returns the instances that have a current, usable replica whose syncs are on schedule.
result<std::vector<object_id>> freshly_replicated(const workflows::context& ctx,
                                                  const state_view& s);
/// Checks that those of the instances that still ask for replicas have a fresh replica.
status check_replicas_fresh(const workflows::context& ctx, const state_view& s,
                            const std::vector<object_id>& ids);

}  // namespace muster::maintenance
