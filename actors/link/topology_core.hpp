#pragma once
#include "schemas/raft_types.hpp"

#include <cstdint>
#include <vector>

/// The link topology: which members keep sessions with each other. Pure.
namespace muster::link {

/// In a small cluster, every member is linked to every other. In a large cluster, only hubs are.
/// The other members learn from the leader who is online, and the leader relays their events.
struct topology {
  bool is_large = false;
  std::vector<member_id> hubs{};  ///< sorted
  member_id leader{};             ///< none: not known

  [[nodiscard]] bool is_hub(member_id id) const;
  /// Returns whether `self` wants a session with `other`. A session lasts while either side wants
  /// it.
  [[nodiscard]] bool links(member_id self, member_id other) const;
  /// Returns whether `self` reports who is online: the leader does, or every hub if there is none.
  [[nodiscard]] bool is_witness(member_id self) const;
  bool operator==(const topology&) const = default;
};

/// Returns the topology of a large cluster. Hubs are the leader and the voters and stand-bys of
/// both configurations: a configuration counts for elections before it is applied, and may be
/// truncated.
topology large_topology(const raft::configuration& in_log, const raft::configuration& applied,
                        member_id leader);

/// Adds a few members to try, for a member that reaches none of its hubs, which may be outdated.
/// Each `turn` selects different ones. Members start at different offsets to spread the load.
topology widened(topology narrow, member_id self, const std::vector<member_id>& all,
                 std::uint64_t turn);

}  // namespace muster::link
