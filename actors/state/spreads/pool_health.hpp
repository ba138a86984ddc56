#pragma once
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::state {

/// Returns whether the pool is set up on the member, and has no open warning about its disks.
inline bool is_pool_healthy(const state_view& s, member_id on, const storage_pool& pool) {
  const auto part = pool.across.parts.find(on);
  return part != pool.across.parts.end() && part->second.state == part_state::created &&
         !is_raised(s, warning_type::pool_degraded, on, key_of(pool)) &&
         !is_raised(s, warning_type::pool_read_only, on, key_of(pool));
}

}  // namespace muster::state
