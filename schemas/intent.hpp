#pragma once
#include "schemas/state_view.hpp"

#include <algorithm>

/// Derives the state that users intend for instances and members, which may differ from the
/// temporary state during an operation or an outage.
namespace muster {

/// The instance key that holds the name of the member from which the instance was evacuated
/// (`instance::origin`).
constexpr const char* origin_key = "volatile.evacuate.origin";
/// A hidden member key that is set when the member is lost, and holds the member's previous state.
/// If that state was "created" (in service), the key remains set even after the member has returned
/// to service, until an operator restores or evacuates the member.
constexpr const char* lost_key = "volatile.healing.lost";

/// The instance key with which a promotion announces that it is about to open a replica. Opening
/// replaces the files that an earlier promotion has prepared, so only the last claim may commit.
constexpr const char* promotion_claim_key = "volatile.healing.claim";

/// Returns the power state that the instance has when no restart or move is under way.
inline power intent_of(const instance& i) {
  return i.wanted == power::stopped ? i.resume : i.wanted;
}

/// Returns the member from which the instance was evacuated, and to which `incus cluster restore`
/// moves it back. Records of earlier releases hold only that member's name.
inline member_id origin_of(const state_view& s, const instance& i) {
  const auto name = value_in(i.config, origin_key);
  if (name.empty()) return {};
  return i.origin ? i.origin
                  : member_id{s.find(table::member, {}, name).value_or(object_id{}).value};
}

/// Returns the member name to store in `origin_key` when the instance leaves the member `left`.
/// That is the name of `left`, unless the instance was evacuated earlier from a member that is
/// still out of service: then that member remains the origin.
inline std::string origin_on_leaving(const state_view& s, const instance& i, const member& left) {
  const auto earlier = s.row<member>({}, {origin_of(s, i).value});
  return earlier && earlier->state != member_state::created ? earlier->name : left.name;
}

/// Returns whether the member is out of service because it was lost, not by an operator's request.
inline bool is_lost(const member& m) {
  return m.state == member_state::evacuated && !value_in(m.own_config, lost_key).empty();
}

/// Returns whether the instance's member was removed, so that only replicas of the instance are
/// left. A member that has a replica is then recorded as the owner.
inline bool awaits_promotion(const instance& i) {
  return std::find(i.holders.begin(), i.holders.end(), i.owner) != i.holders.end();
}
/// Returns the error for a request on an instance of which only replicas are left.
inline failure needs_promotion(const instance& i) {
  return fail(errc::bad_request, "Only replicas of instance \"" + i.name +
                                     "\" are left, as its cluster member was removed. Run: muster "
                                     "replica promote " +
                                     i.name);
}

}  // namespace muster
