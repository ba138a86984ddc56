#pragma once
#include "actors/raft/append_pace.hpp"
#include "actors/raft/core/raft_core.hpp"
#include "actors/raft/desks/log_keeping.hpp"
#include "actors/raft/desks/stamp_clock.hpp"
#include "actors/raft/guarded.hpp"
#include "actors/raft/raft_board.hpp"
#include "actors/raft/raft_messages.hpp"
#include "actors/raft/write_waiters.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/cluster_facts.hpp"

#include <caf/io/typed_broker.hpp>

#include <algorithm>
#include <functional>
#include <set>

namespace muster::raft {

struct driver_settings {
  settings core;
  incarnation started;  ///< of this process
  start_state start;
  std::shared_ptr<write_waiters> waiters;
  std::shared_ptr<write_inbox> writes;
  std::shared_ptr<read_inbox> reads;
  std::shared_ptr<applied_reports> applied;
  std::shared_ptr<raft_board> board;
  log_writer_handle writer;
  applier_handle applier;
  /// Gives a message to the link of a member; must not block. False: no session, nothing was sent.
  std::function<bool(member_id, codec::link_body)> send;
  /// Whether the window of a member's link is full: nothing more can be sent for now.
  std::function<bool(member_id)> is_full;
  /// Starts a download in the background; its end is told by `state_installed` or `fetch_failed`.
  std::function<void(member_id from, const snapshot_meta&)> fetch_snapshot;
  /// Where the oldest snapshot stands that somebody fetches from here.
  std::function<std::optional<log_index>()> snapshot_in_use;
  /// The cluster as applied: who is in it and what is wanted. A tick, and so a heartbeat, is a part
  /// of its election timeout.
  std::function<std::shared_ptr<const cluster_facts>()> facts;
  /// Who votes and leads: whenever that changes, and now and then. Must not block.
  std::function<void(const configuration&, member_id leader)> show_voters;
  /// The own state has turned out to be wrong, or is right again; must not block.
  std::function<void(bool is_condemned)> show_standing;
  /// Leader: so has the state of another member.
  std::function<void(member_id, bool is_condemned)> note_standing;
  /// The log ends before an entry that this member has acknowledged; must not block.
  std::function<void(log_index last, log_index acknowledged)> show_lost_entries;
  /// Called when the leader lacks entries that this member has committed.
  std::function<void()> show_leader_set_back;
  /// Whether entries that turn out to be lost are repaired, instead of calling `show_lost_entries`.
  bool repairs_lost_entries = false;
  /// A repair of the log has begun or ended; must not block.
  std::function<void(bool is_repairing)> show_repair;
  /// Returns the command that reports the damage of the log. It serves as the repair notice.
  std::function<command_body()> describe_damage;
  /// Returns whether the state has applied this request, or a later one of the same run.
  std::function<bool(const request_id&)> has_reached_request;
  /// How far the clock that most members agree on is ahead of this one's.
  std::function<std::int64_t()> clock_offset_ms;
  stop_member stop;
  /// The cluster acts at a level that this build does not know.
  std::function<bool()> is_blocked;
};

/// Drives the raft core and the desks around it: turns messages into inputs, carries outputs out in
/// their order. While one disk write runs, everything that arrives is gathered into the next.
/// Supervised by the node.
class driver {
public:
  driver(raft_handle::broker_pointer self, driver_settings with);

  /// Looks at deadlines; ticks the core when its time has come.
  void on_beat();
  /// Deadlines do not wait for the long ticks of members far apart.
  [[nodiscard]] std::chrono::milliseconds beat_period() const {
    return std::min<std::chrono::milliseconds>(tick_period_, limits::expiry_period);
  }
  void on_inboxes();
  void on_group_due();
  void on_link(member_id peer, const codec::link_body& body);
  void on_session(member_id peer, bool is_up);
  void on_written();
  void look_at_applied();
  void on_flushed(const snapshot_meta& at);
  void on_installed(const snapshot_meta& at);
  void on_fetch_failed() { keeping_.fetch_failed(); }
  void carry_out_now();
  void on_wish(wish_members wish);
  void on_let_lead(member_id next);
  void on_awaited() { step(awaited{}); }

private:
  void log_reelection(member_id leader, raft_term term);
  void check_log_is_whole(const message& m);
  void check_leader_has_committed(const message& m);
  void submit_repair_notice(member_id leader);
  void follow_repair();
  void tick_core();
  void step(const input& in);
  void look_at_writes();
  void look_at_reads();
  /// @param enough with fewer they gather on, for a while
  void take_writes(std::size_t enough = 1);
  void take_reads();
  void on_applied(const applied_report& report);
  void say_and_write();
  void send_all(std::vector<message>& messages);
  [[nodiscard]] bool may_apply_later() const;
  void hand_to_applier();
  void answer_askers();
  [[nodiscard]] outlook look_out() const;
  /// Lets the desks of writes and reads do what they can do now.
  void look();
  void carry_orders();
  void send_copy(const write_orders::copy& c);
  void on_submit(member_id peer, const codec::submit& s);
  [[nodiscard]] bool is_beyond_its_level(const message& m) const;
  void look_at_roles();
  void follow_standing();
  void follow_pace();
  void show_board();

  raft_handle::broker_pointer self_;
  driver_settings with_;
  core core_;
  output out_;  ///< gathered since the last carry_out_now
  bool carry_out_asked_ = false;
  log_desk disk_;
  log_keeping keeping_;
  write_desk writes_;
  read_desk reads_;
  role_desk roles_;
  write_orders orders_;          ///< of the write desk, to be carried out
  std::vector<read_tag> asked_;  ///< of the read desk, to be asked of the core
  stamp_clock stamps_;
  std::set<member_id> sessions_;
  clock::time_point voter_connected_at_;
  log_index applied_;
  member_id last_leader_;
  raft_term last_term_;
  std::uint64_t ticks_ = 0;
  std::chrono::milliseconds tick_period_{};
  clock::time_point next_tick_;
  bool is_condemned_ = false;             ///< as the node was told
  bool is_repairing_ = false;             ///< as the node was told
  std::optional<command> repair_notice_;  ///< of the current repair, once it was submitted
  bool has_lost_entries_ = false;         ///< in this log or the leader's; messages are dropped
  raft_term logged_term_;                 ///< the last one with a known leader
  append_pace pace_;
  bool is_group_timed_ = false;
};

struct raft_actor_state {
  std::unique_ptr<driver> drive;
  static inline const char* name = "raft";
};

/// A broker that owns no connection: it runs on the multiplexer's thread, as the links do, so that
/// a message between members wakes no other thread on its way to the raft core.
raft_handle::behavior_type raft_actor(raft_handle::stateful_broker_pointer<raft_actor_state> self,
                                      driver_settings with);

}  // namespace muster::raft
