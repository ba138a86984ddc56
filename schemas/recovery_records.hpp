#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The records that keep data safe after a rollback or the loss of a member. Part of
/// schemas/records.hpp, which explains the FIELDS_ macros.
namespace muster {

/// How the files of an instance or volume differ from its record.
enum class file_fault : std::uint8_t {
  none,
  lost,     ///< the volume's member was replaced, and nobody has recovered the files
  missing,  ///< the storage pool is available, but does not have the files
  older,    ///< the files were set back
  newer,    ///< the cluster's records were set back
  last = newer
};

/// How far the files of an instance or volume had advanced when their owner last recorded that.
/// head.id is the id of the instance or volume. See schemas/file_positions.hpp.
struct file_position {
  static constexpr table where = table::file_position;
  record_head head{};
  std::string lineage{};       ///< in another lineage, only `position` has a meaning
  std::uint64_t position = 0;  ///< never falls, also from one lineage to the next
  log_index version{};         ///< the last change of the object's records at that position
  file_fault fault = file_fault::none;
  /// The members whose replica has a sync that the instance's files lack.
  std::vector<member_id> newer_replicas{};
  bool has_diverged = false;  ///< the instance has run on its files in spite of a newer replica
  bool operator==(const file_position&) const = default;
};
#define FIELDS_file_position(F)                                                     \
  F(lineage, Lineage), F(position, Position), F(version, Version), F(fault, Fault), \
      F(newer_replicas, NewerReplicas), F(has_diverged, HasDiverged)

/// A protected instance whose member was declared dead, removed by force or replaced. head.id is
/// the id of the instance.
struct pending_failover {
  static constexpr table where = table::pending_failover;
  record_head head{};
  /// How long that member may still run the instance; 0 once the leader has waited for so long.
  std::uint64_t lease_ms = 0;
  bool awaits_leader = false;  ///< the leader is to promote a replica
  bool operator==(const pending_failover&) const = default;
};
#define FIELDS_pending_failover(F) F(lease_ms, LeaseMs), F(awaits_leader, AwaitsLeader)

}  // namespace muster
