#pragma once
#include "actors/rpc/handlers.hpp"
#include "actors/workflows/context.hpp"

/// Prepares all members for an outage of the network or of the power. These functions block;
/// `local` serves the calls to this member.
namespace muster::maintenance {

/// Sets `cluster.healing_suspended`, and waits until no member fences its instances.
/// @param end_ms the end of the suspension, since the epoch; absent below format level 12
status suspend_failover(const workflows::context& ctx, const rpc::handlers& local,
                        const rpc::caller& by, std::optional<std::uint64_t> end_ms);
/// Ends the suspension. Returns a sentence for each silent member whose instances do not fail over
/// at once.
result<std::vector<std::string>> resume_failover(const workflows::context& ctx,
                                                 const rpc::caller& by);
/// On the leader, ends a suspension whose time is up.
void end_expired_suspension(const workflows::context& ctx);
/// Stops all instances in the order of `boot.stop.priority`, and then all daemons. A failure on one
/// member does not hold up the others, and is reported at the end.
status shut_down_cluster(const workflows::context& ctx, const rpc::handlers& local,
                         const rpc::caller& by);

}  // namespace muster::maintenance
