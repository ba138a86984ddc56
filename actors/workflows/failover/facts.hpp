#pragma once
#include "actors/scheduler/fleet.hpp"
#include "schemas/tables.hpp"

#include <set>

/// The facts that members report about their replicas and hosts. A failover verdict depends only on
/// these facts and on the cluster state.
namespace muster::failover {

/// Describes the data that a replica received with its last complete update (sync).
struct replica_contents {
  std::uint64_t generation = 0;
  std::string tree;
  std::uint64_t sync = 0;    ///< number of the sync, which rises within a generation
  std::uint64_t age_ms = 0;  ///< time since the owner last confirmed that this data was current
  /// Fingerprint of the base image; empty if there is none or it was not reported.
  std::string image{};
  bool has_image = true;
  /// Maps the uuid that each volume had at the time of the sync to the volume's id.
  string_map volumes{};
  string_map parts{};  ///< all directories of the replica, including those of its snapshots
};

struct member_facts {
  bool has_kvm = false;
  std::uint64_t memory_total = 0;  ///< total memory in bytes; 0 if not reported
  std::uint64_t memory_free = 0;
  std::map<object_id, replica_contents> replicas{};
  /// For each instance that the host cannot start, the reason: a missing interface or device, or a
  /// port in use.
  std::map<object_id, std::string> host_obstacles{};
  /// For each instance that would start on the host, but would not work completely, the reason.
  std::map<object_id, std::string> host_caveats{};
};

struct facts {
  std::set<member_id> online;
  std::vector<member_id> voters;
  /// The facts of the members that were asked and have answered.
  std::map<member_id, member_facts> members{};
  std::set<member_id> silent{};  ///< the members that were asked and have not answered
  /// The scheduler's view of the members; filled only if an instance needs a placement.
  scheduler::fleet fleet{};
  /// The failover targets that were already chosen for other instances. An instance is listed only
  /// if its ports, hardware or placement group can keep another instance off the same member.
  std::vector<std::pair<row_key, member_id>> reserved{};
  /// The memory that containers used when their owner was last asked, in bytes.
  std::map<object_id, std::uint64_t> memory_used{};
  /// The sum of `memory_used` over the containers whose target was already chosen, by target.
  std::map<member_id, std::uint64_t> memory_assigned{};
};

}  // namespace muster::failover
