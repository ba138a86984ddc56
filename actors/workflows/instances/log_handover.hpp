#pragma once
#include "actors/workflows/context.hpp"

/// Transfers the log of an application container to the container's new member. A failure is
/// logged, and does not keep the container from moving.
namespace muster::workflows {

/// On the old member, before the move: asks the new member to fetch the instance's log.
void offer_log(const context& ctx, const caller& by, const instance& i, const member& to);
/// On the new member: fetches the log from the instance's owner, and holds it in memory.
status fetch_log(const context& ctx, const caller& by, const instance& i);
/// On the new member, before the instance's first start: writes the log that `fetch_log` fetched to
/// disk.
void store_fetched_log(const context& ctx, const instance& i);

}  // namespace muster::workflows
