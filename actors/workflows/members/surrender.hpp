#pragma once
#include "actors/workflows/context.hpp"

/// Lets a member that is online give up an instance that it cannot run.
namespace muster::workflows {

/// Returns whether the cluster state says that the instance's owner has lost the instance's pool,
/// or cannot start instances.
bool has_failed_owner(const state_view& s, const instance& i);
/// Stops an instance of this member, and records that another member may take it over while
/// `take_over` runs. If the instance is still on this member afterwards, its start is tried again.
/// Blocks.
status while_surrendered(const context& ctx, const caller& by, const instance& i,
                         const std::function<status(const instance&)>& take_over);

}  // namespace muster::workflows
