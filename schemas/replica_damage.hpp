#pragma once
#include "schemas/drill_records.hpp"
#include "schemas/state_view.hpp"

namespace muster {

/// The words by which the reason of a failed drill reports a damaged replica. They are stored, and
/// cannot be changed.
inline constexpr const char* damaged_replica_text = "the replica is damaged: ";

/// Returns whether the drill has found that the replica on the member `r.on` is damaged.
inline bool has_found_damage(const drill_result& r) {
  const auto at = r.reason.find(": ");  // after the member's name
  return r.kind == drill_kind::failover && r.outcome == drill_outcome::failed &&
         at != std::string::npos && r.reason.substr(at + 2).starts_with(damaged_replica_text);
}

/// Returns whether the instance's last drill has found that its replica on the member is damaged.
inline bool has_damaged_replica(const state_view& s, const instance& i, member_id on) {
  const auto last =
      s.row<drill_result>({i.head.id.value}, drill_result::id_of(drill_kind::failover));
  return last && last->on == on && has_found_damage(*last);
}

}  // namespace muster
