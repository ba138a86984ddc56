#pragma once
#include "actors/scheduler/placement_wish.hpp"

namespace muster::scheduler {

/// Places an instance that needs host devices. Prefers a member whose matching devices no other
/// instance is configured to use, and then a member where they are free now. Does no I/O.
/// @param promised the requests of instances that were placed and have no record yet
placement choose_with_devices(const state_view& s, const fleet& members, const placement_wish& what,
                              const std::vector<std::pair<member_id, device_request>>& promised);

}  // namespace muster::scheduler
