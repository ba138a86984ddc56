#pragma once
#include "actors/state/volumes.hpp"

/// A running VM changes its storage pool in the same log entry as its member.
namespace muster::state {

/// The instance key with the pool that the current live migration copies the root disk to.
constexpr const char* move_pool_key = "volatile.move.pool";

/// Returns the instance as it is after that migration.
instance with_pool_after_move(const state_view& s, instance i);

}  // namespace muster::state
