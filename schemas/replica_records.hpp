#pragma once
#include "schemas/tables.hpp"

/// The records of the replicas of custom volumes. Part of schemas/records.hpp, which explains the
/// FIELDS_ macros.
namespace muster {

/// A complete replica of a custom volume. head.project is the volume's id, and head.id is the id of
/// the member that stores the replica.
struct volume_replica {
  static constexpr table where = table::volume_replica;
  record_head head{};
  /// The time of the data, once the replica is no longer synced with an instance; 0 until then.
  std::uint64_t kept_ms = 0;
  /// The volume's member was removed, and this member is recorded as the owner until a promotion.
  bool stands_in = false;
  [[nodiscard]] member_id on() const { return {head.id.value}; }
  bool operator==(const volume_replica&) const = default;
};
#define FIELDS_volume_replica(F) F(kept_ms, KeptMs), F(stands_in, StandsIn)

}  // namespace muster
