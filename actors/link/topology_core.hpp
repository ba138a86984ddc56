#pragma once
#include "schemas/raft_types.hpp"

#include <cstdint>
#include <vector>

/// The link topology: which members keep sessions with each other. Does no I/O.
namespace muster::link {

/// Describes which members are connected. In a small cluster, every member is linked to every
/// other. In a large cluster, only the hubs (voters and stand-bys) are linked to all members. The
/// other members learn from the leader who is online, and the leader relays their events.
struct topology {
  bool is_large = false;
  std::vector<member_id> hubs{};  ///< the members that are linked to all others, sorted by id
  member_id leader{};             ///< unset if the leader is not known

  [[nodiscard]] bool is_hub(member_id id) const;
  /// Returns whether `self` wants a session with `other`. A session lasts while either side wants
  /// it.
  [[nodiscard]] bool links(member_id self, member_id other) const;
  /// Returns whether `self` tells the other members of a large cluster who is online. The leader
  /// does that, or every hub if no leader is known.
  [[nodiscard]] bool is_witness(member_id self) const;
  bool operator==(const topology&) const = default;
};

/// Returns the topology of a large cluster. Hubs are the leader and the voters and stand-bys of
/// both configurations: a configuration counts for elections before it is applied, and may be
/// truncated.
topology large_topology(const raft::configuration& in_log, const raft::configuration& applied,
                        member_id leader);

/// Returns the topology with a few more members as hubs, for a member that reaches none of its
/// known hubs, whose list may be outdated. Each value of `turn` selects different members. Members
/// start at different offsets to spread the load.
topology with_extra_hubs(topology narrow, member_id self, const std::vector<member_id>& all,
                         std::uint64_t turn);

}  // namespace muster::link
