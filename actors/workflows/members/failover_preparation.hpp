#pragma once
#include "actors/workflows/context.hpp"

/// Does the slow parts of a failover while the leader waits for a silent member's lease to end.
/// Writes nothing to the cluster state and touches no instance's files, so the member may still
/// come back.
namespace muster::failover {

/// Chooses targets for the instances of a silent member, and makes the targets fetch and unpack the
/// base images. Blocks the calling thread.
/// @errors the first failure; the failover repeats every step that has failed
status prepare_failover(const workflows::context& ctx, member_id silent,
                        const std::vector<instance>& all);

}  // namespace muster::failover
