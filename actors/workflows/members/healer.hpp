#pragma once
#include "actors/fence/lease.hpp"
#include "actors/raft/log_writer.hpp"
#include "schemas/basic/result.hpp"

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <optional>

namespace muster::workflows {

/// How long the other members have been silent, as seen by this member.
struct member_silence {
  bool is_healing = false;  ///< this member is the leader, and failover is enabled
  std::uint64_t threshold_ms = 0;
  std::vector<fence::heard> received{};
};

struct healer_settings {
  std::function<member_silence()> listen;
  /// Returns whether a member has instances that can fail over.
  std::function<bool(member_id)> is_healable;
  /// Starts the failover of a member's instances.
  /// @param then called once, from any thread, with the result
  std::function<void(member_id, std::function<void(status)> then)> heal;
  /// Puts lost members that are online again back into service, with their remaining instances.
  std::function<void()> return_instances;
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

/// Timer message: check for lost members.
struct check_lost_members {};
/// The result of a lost member's failover.
struct healed {
  member_id lost;
  status how;
};
using healer_handle = caf::typed_actor<caf::reacts_to<check_lost_members>, caf::reacts_to<healed>>;

struct healer_state {
  fence::silence_watch watch;
  /// The member being failed over; only one is handled at a time.
  std::optional<member_id> in_progress;
  std::map<member_id, std::chrono::steady_clock::time_point> not_before;
  static inline const char* name = "healer";
};

/// The actor that fails over the instances of lost members while this member is the leader.
healer_handle::behavior_type healer(healer_handle::stateful_pointer<healer_state> self,
                                    healer_settings with);

class context;
/// Returns the healer's settings for a running member.
healer_settings make_healer_settings(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_lost_members)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::healed)
