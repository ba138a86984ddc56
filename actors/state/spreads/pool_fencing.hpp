#pragma once
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::state {

/// Returns why the member could not cut a lost owner off from the instance's shared disks; empty if
/// it could. An orderly move needs no such fence.
inline std::string storage_fence_obstacle(const state_view& s, const instance& i, member_id on) {
  const auto pool = s.by_name<storage_pool>({}, root_pool_of(expand(s, i).devices));
  if (!pool || !is_raised(s, warning_type::shared_fence_unavailable, on, key_of(*pool))) return {};
  return "it cannot fence a lost member in the storage pool " + in_quotes(pool->name);
}

}  // namespace muster::state
