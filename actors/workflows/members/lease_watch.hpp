#pragma once
#include "actors/fence/lease.hpp"
#include "actors/workflows/context.hpp"

/// Measures the leases and the planned stops of other members by this process's clock.
namespace muster::workflows {

/// Returns the member's lease, extension and grace time. Each member calls this regularly, so that
/// a new leader knows for how long a record has existed.
/// @param last_ms when the member was last heard, as in `fence::heard`
fence::heard watch_lease(const state_view& s, const member& m, std::uint64_t last_ms);

/// Before a promotion by an operator, waits until the guard of an unreachable member must have
/// stopped the instances. Does not wait if the guard would stop none of them. Blocks.
/// @errors errc::busy: the lease lasts too long; errc::conflict: the member is back
status await_lease_end(const context& ctx, const member& owner, const std::vector<instance>& all);

}  // namespace muster::workflows
