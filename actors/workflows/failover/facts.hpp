#pragma once
#include "actors/scheduler/fleet.hpp"
#include "schemas/tables.hpp"

#include <set>

/// What members report about their replicas and hosts. With the records, this is all that a
/// verdict on a failover depends on.
namespace muster::failover {

/// The last complete sync of a replica.
struct replica_contents {
  std::uint64_t generation = 0;
  std::string tree;
  std::uint64_t sync = 0;    ///< rises within a generation
  std::uint64_t age_ms = 0;  ///< since the owner last confirmed it
  std::string image{};       ///< fingerprint of the base image; empty: none, or not reported
  bool has_image = true;
  string_map volumes{};  ///< volume ids by the uuids that the volumes had then
  string_map parts{};    ///< all directories of the replica, with its snapshots
};

struct member_facts {
  bool has_kvm = false;
  std::uint64_t memory_total = 0;  ///< 0: not reported
  std::uint64_t memory_free = 0;
  std::map<object_id, replica_contents> replicas{};
  /// Why the host cannot start an instance: a missing interface or device, or a port in use.
  std::map<object_id, std::string> host_obstacles{};
};

struct facts {
  std::set<member_id> online;
  std::vector<member_id> voters;
  std::map<member_id, member_facts> members{};  ///< those that were asked and have answered
  std::set<member_id> silent{};                 ///< those that were asked and have not
  scheduler::fleet fleet{};                     ///< filled if any instance needs a placement
  /// Earlier decisions about instances that can exclude others from their target.
  std::vector<std::pair<row_key, member_id>> reserved{};
};

}  // namespace muster::failover
