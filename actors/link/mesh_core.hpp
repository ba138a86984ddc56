#pragma once
#include "schemas/raft_types.hpp"

#include <cstdint>
#include <vector>

/// Who keeps a session with whom. Pure.
namespace muster::link {

/// In a small cluster each member is linked to each other one. In a large one only hubs are: the
/// others hear from the leader who is there, and it passes their events on.
struct mesh {
  bool is_large = false;
  std::vector<member_id> hubs{};  ///< sorted
  member_id leader{};             ///< none: not known

  [[nodiscard]] bool is_hub(member_id id) const;
  /// Whether `self` wants a session with `other`. One lasts while either side wants it.
  [[nodiscard]] bool links(member_id self, member_id other) const;
  /// Whether `self` tells who is there: the leader does, and without one every hub.
  [[nodiscard]] bool is_witness(member_id self) const;
  bool operator==(const mesh&) const = default;
};

/// Hubs are the leader, and who votes or stands by in either configuration: one counts for
/// elections before it is applied, and may be cut off again.
mesh large_mesh(const raft::configuration& in_log, const raft::configuration& applied,
                member_id leader);

/// For a member that reaches none of its hubs, which may be hubs no more: a few others are asked,
/// and others again in each `turn`. Members begin at different places, so that none is crowded.
mesh widened(mesh narrow, member_id self, const std::vector<member_id>& all, std::uint64_t turn);

}  // namespace muster::link
