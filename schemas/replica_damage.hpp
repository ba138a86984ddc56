#pragma once
#include "schemas/drill_records.hpp"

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

}  // namespace muster
