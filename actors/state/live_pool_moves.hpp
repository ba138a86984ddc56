#pragma once
#include "actors/state/volumes.hpp"
#include "schemas/move_state.hpp"

/// A running VM changes its storage pool in the same log entry as its member.
namespace muster::state {

/// Returns the instance as it is after the live migration that `move_pool_key` describes.
instance with_pool_after_move(const state_view& s, instance i);

}  // namespace muster::state
