#pragma once
#include "actors/workflows/context.hpp"

/// Carries the log of an application container to its new member. A failure is logged, and does not
/// keep the container from moving.
namespace muster::workflows {

/// On the old member, before the move: has the new member fetch the log.
void offer_log(const context& ctx, const caller& by, const instance& i, const member& to);
/// On the new member: fetches the log from the instance's owner, and holds it in memory.
status fetch_log(const context& ctx, const caller& by, const instance& i);
/// On the new member, before the first start there: stores the log that was fetched.
void store_fetched_log(const context& ctx, const instance& i);

}  // namespace muster::workflows
