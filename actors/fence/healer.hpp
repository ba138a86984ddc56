#pragma once
#include "actors/fence/healer_settings.hpp"
#include "actors/fence/lease.hpp"
#include "actors/fence/protocol.hpp"
#include "schemas/basic/result.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <functional>
#include <map>

namespace muster::fence {

struct healer_state {
  silence_watch watch;
  std::size_t in_progress = 0;  ///< the number of failovers that have not ended
  /// While a failover is in progress, no other failover begins before this time.
  std::chrono::steady_clock::time_point next_start{};
  /// For each member, the earliest time of its next failover.
  std::map<member_id, std::chrono::steady_clock::time_point> not_before;
  /// For each member, the start of the last silence for which a failover was prepared.
  std::map<member_id, std::uint64_t> prepared_for;
  static inline const char* name = "healer";
};

/// The actor that fails over the instances of lost members while this member is the leader.
healer_handle::behavior_type healer(healer_handle::stateful_pointer<healer_state> self,
                                    healer_settings with);

}  // namespace muster::fence
