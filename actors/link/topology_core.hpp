#pragma once
#include "schemas/raft_types.hpp"

#include <cstdint>
#include <vector>

/// The link topology: which members keep sessions with each other. Does no I/O.
namespace muster::link {

/// Describes which members are connected. In a small cluster, every member is connected to every
/// other. In a large cluster, only the hubs (voters and stand-bys) have connections to all members.
/// The other members learn from the leader who is online, and the leader relays the events of those
/// members.
struct topology {
  bool is_large = false;
  std::vector<member_id> hubs{};  ///< the members that are linked to all others, sorted by id
  member_id leader{};             ///< unset if the leader is not known

  [[nodiscard]] bool is_hub(member_id id) const;
  /// Returns whether `self` wants a session with `other`. A session lasts while either side wants
  /// it.
  [[nodiscard]] bool links(member_id self, member_id other) const;
  /// Returns whether `self` is responsible for telling the other members of a large cluster who is
  /// online. The leader is, or every voter and stand-by if no leader is known.
  [[nodiscard]] bool is_witness(member_id self) const;
  bool operator==(const topology&) const = default;
};

/// Returns the topology of a large cluster. The hubs, which connect to all members, are the leader
/// and the voters and stand-bys of two Raft configurations: the newest one in the log, and the
/// applied one. Both are needed, because a configuration counts for elections before it is applied,
/// but may still be truncated from the log. Event hubs connect to all members too.
topology large_topology(const raft::configuration& in_log, const raft::configuration& applied,
                        member_id leader, std::vector<member_id> event_hubs = {});

/// Returns the topology with a few more members as hubs (members that everyone connects to). It is
/// for a member that reaches none of the hubs it knows, because its list of hubs may be outdated.
/// Each value of `turn` selects different extra hubs. The selection also depends on `self`, to
/// spread the load.
topology with_extra_hubs(topology narrow, member_id self, const std::vector<member_id>& all,
                         std::uint64_t turn);

}  // namespace muster::link
