#pragma once
#include "schemas/state_view.hpp"

#include <algorithm>

/// What users want of instances and members, apart from what an operation or an outage is doing.
namespace muster {

/// Instance key that shows the name of `instance::origin`.
constexpr const char* origin_key = "volatile.evacuate.origin";
/// Instance key that is set while a move or an evacuation has stopped a running instance.
constexpr const char* was_running_key = "volatile.evacuate.power";
/// Values of `was_running_key`. An evacuation or a restore starts the instance again; after a plain
/// move that was interrupted, the owner does.
constexpr const char* stopped_running = "RUNNING";
constexpr const char* stopped_paused = "FROZEN";
constexpr const char* stopped_to_move = "MOVING";
/// Hidden member key, set when the member is lost: the state that it had. It is "created" until an
/// operator restores or evacuates the member, also when the member is in service again.
constexpr const char* lost_key = "volatile.healing.lost";

/// Returns the power state that the instance has when no restart or move is under way.
inline power intent_of(const instance& i) {
  return i.wanted == power::stopped ? i.resume : i.wanted;
}

/// Returns the member to which a restore brings the instance. Older records have only its name.
inline member_id origin_of(const state_view& s, const instance& i) {
  const auto name = value_in(i.config, origin_key);
  if (name.empty()) return {};
  return i.origin ? i.origin
                  : member_id{s.find(table::member, {}, name).value_or(object_id{}).value};
}

/// Returns the name for `origin_key` when the instance leaves a member. An earlier origin stays
/// while that member is out of service.
inline std::string origin_on_leaving(const state_view& s, const instance& i, const member& left) {
  const auto earlier = s.row<member>({}, {origin_of(s, i).value});
  return earlier && earlier->state != member_state::created ? earlier->name : left.name;
}

/// Returns whether the member is out of service because it was lost, not by an operator's request.
inline bool is_lost(const member& m) {
  return m.state == member_state::evacuated && !value_in(m.own_config, lost_key).empty();
}

/// Returns whether the instance's member was removed and only replicas are left. One of the replica
/// members then stands in as the owner.
inline bool awaits_promotion(const instance& i) {
  return std::find(i.holders.begin(), i.holders.end(), i.owner) != i.holders.end();
}
/// Returns why an instance that awaits a promotion cannot be used.
inline failure needs_promotion(const instance& i) {
  return fail(errc::bad_request, "Only replicas of instance \"" + i.name +
                                     "\" are left, as its cluster member was removed. Run: muster "
                                     "replica promote " +
                                     i.name);
}

}  // namespace muster
