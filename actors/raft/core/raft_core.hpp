#pragma once
#include "actors/raft/core/digest_judge.hpp"
#include "actors/raft/core/invariants.hpp"
#include "actors/raft/core/log.hpp"
#include "actors/raft/core/progress.hpp"
#include "actors/raft/core/quorum.hpp"
#include "actors/raft/core/raft_io.hpp"

#include <map>
#include <optional>

namespace muster::raft {

/// Decides terms, votes, log, commit, membership and reads of one member. Pure: no clock, chance,
/// thread, disk or socket. Raft with pre-vote, check-quorum, joint membership, learners, read
/// index.
class core {
public:
  core(settings with, start_state start);

  /// Applies one input and adds what it causes to `out`. Appends, commits and read rounds are left
  /// to `finish`, so that many inputs share them.
  void step(const input& in, output& out);
  /// Makes the messages that the steps since the last call have led to. Call before carrying out.
  void finish(output& out);
  /// Both, for one input.
  [[nodiscard]] output step(const input& in);

  /// From now on so many appends are on their way to a follower at most.
  void allow_appends(std::size_t inflight_max) { with_.inflight_appends_max = inflight_max; }

  /// See `settings::spare_rest_ticks`.
  void let_spares_rest(std::uint32_t ticks) { with_.spare_rest_ticks = ticks; }

  /// This member cannot apply what others can: it votes and keeps the log, but never leads.
  void forbid_leading() { may_lead_ = false; }

  [[nodiscard]] status_view status() const;
  [[nodiscard]] member_id self() const { return with_.self; }
  [[nodiscard]] std::uint32_t election_ticks() const { return with_.election_ticks; }
  [[nodiscard]] role role_now() const { return role_; }
  [[nodiscard]] member_id leader() const { return leader_; }
  [[nodiscard]] const configuration& members() const { return members_; }
  [[nodiscard]] log_index last_index() const { return log_.last(); }
  /// Returns whether the sender's log has another entry in the place of a committed entry. A leader
  /// has all committed entries (Raft §5.4.3), unless the disks of its quorum were set back.
  [[nodiscard]] bool contradicts_committed(const append_request& b) const;
  /// The configuration in use is not committed yet, or not the last of its change.
  [[nodiscard]] bool is_changing_members() const {
    return members_.is_joint() || members_index_ > commit_;
  }
  [[nodiscard]] std::uint32_t ticks_silent() const { return ticks_silent_; }
  [[nodiscard]] const log& entries() const { return log_; }
  [[nodiscard]] const hard_state& hard() const { return hard_; }
  [[nodiscard]] log_index commit_index() const { return commit_; }
  [[nodiscard]] log_index durable_index() const { return durable_; }
  [[nodiscard]] log_index applied_index() const { return applied_; }
  /// The state here is wrong: it must not be shown or sent to anybody.
  [[nodiscard]] bool is_condemned() const { return condemned_; }
  /// The log was damaged, and no leader has caught this member up since.
  [[nodiscard]] bool is_repairing() const { return hard_.is_repairing; }

private:
  struct waiting_read {
    std::uint64_t tag = 0;    ///< of who asked
    member_id from;           ///< self, or the follower that asked
    log_index index;          ///< commit when it was asked
    std::uint64_t round = 0;  ///< 0: not yet in a round
  };

  struct repair_progress {
    enum class step : std::uint8_t { submit_notice, fetch_snapshot, confirm_leader };
    step next = step::submit_notice;
    std::uint32_t ticks_to_next = 0;
    std::uint32_t fetches = 0;    ///< since the last new term
    log_index older_than_notice;  ///< a commit index from before the notice was first submitted
    std::uint64_t read_tag = 0;   ///< of the read that confirms the leader
  };

  // Inputs (raft_core.cpp).
  void on(const tick& t, output& out);
  void on(const received& r, output& out);
  void on(const propose& p, output& out);
  void on(const change_members& c, output& out);
  void on(const read& r, output& out);
  void on(const transfer& t, output& out);
  void on(const durable& d, output& out);
  void on(const applied& a, output& out);
  void on(const awaited& a, output& out);
  void on(const link_down& l, output& out);
  void on(const link_up& l, output& out);
  void on(const snapshot_installed& s, output& out);
  void on(const compact& c, output& out);

  // Messages of other members.
  void take(const message& m, const vote_request& b, output& out);
  void take(const message& m, const vote_response& b, output& out);
  void take(const message& m, const append_request& b, output& out);
  void take(const message& m, const append_response& b, output& out);
  void take(const message& m, const heartbeat& b, output& out);
  void take(const message& m, const heartbeat_response& b, output& out);
  void take(const message& m, const read_request& b, output& out);
  void take(const message& m, const read_response& b, output& out);
  void take(const message& m, const snapshot_offer& b, output& out);
  void take(const message& m, const timeout_now& b, output& out);

  // Elections (election.cpp).
  void become_follower(raft_term term, member_id leader, output& out);
  void become_leader(output& out);
  void campaign(bool is_pre, bool disruptive, output& out);
  void record_vote(member_id from, bool granted, output& out);
  [[nodiscard]] bool may_campaign() const;
  [[nodiscard]] bool hears_leader() const;
  void draw_timeout();
  void tick_follower(output& out);
  void tick_leader(output& out);
  void set_hard(raft_term term, member_id vote, output& out);

  // Replication (replication.cpp).
  void append_own(entry e, output& out);
  void send_appends(member_id to, progress& p, output& out);
  void send_one_append(member_id to, progress& p, std::vector<entry> part, output& out);
  void offer_snapshot(member_id to, progress& p, output& out);
  void send_heartbeat(member_id to, progress& p, output& out);
  void send_heartbeats(output& out);
  [[nodiscard]] bool rests(const progress& p) const;
  void hear_leader(const message& m, output& out);
  void advance_commit(output& out);
  void set_commit(log_index to, output& out);
  void take_entries(const message& m, const append_request& b, output& out);
  void acknowledge_append(member_id to, log_index match, output& out);

  // Membership (membership.cpp).
  void use_members();
  void sync_progress();
  void after_commit_of_members(output& out);
  [[nodiscard]] std::optional<failure> why_not(const configuration& target) const;

  // Reads (reads.cpp).
  void ask_read(std::uint64_t tag, member_id from, output& out);
  void start_round(output& out);
  void answer_reads(output& out);
  void answer(const waiting_read& r, output& out);
  void refuse_reads(const failure& why, output& out);
  /// Its session has ended: whoever asked there is gone, or asks again.
  void drop_reads_of(member_id peer);

  // Members whose state is wrong (condemned.cpp).
  void hear_chain(member_id from, progress& p, chain_point said, output& out);
  [[nodiscard]] chain_point verdict_on(member_id id) const;
  void hear_verdict(chain_point differs, output& out);
  void condemn(output& out);
  void judge_self(output& out);
  void hand_over(output& out);
  void ask_for_state(member_id from, output& out);
  void replace_state(const snapshot_meta& by);
  void serve_when_whole(output& out);
  [[nodiscard]] bool gives_out() const { return !condemned_ || whole_from_; }

  // The repair of a damaged log (repair.cpp).
  void on(const log_damaged& d, output& out);
  void receive_while_repairing(const message& m, output& out);
  void continue_repair(member_id leader, log_index committed, output& out);
  void note_repair_snapshot(bool has_notice);
  void finish_repair(const message& confirmation, output& out);

  // Run-time checks (invariants.cpp).
  [[nodiscard]] core_summary summary() const;
  void ensure_step_invariants(const core_summary& before, const output& out) const;
  void ensure_progress_invariants() const;

  void send(member_id to, message_body body, output& out);
  void send_after_durable(member_id to, message_body body, output& out);
  [[nodiscard]] bool leads_by_own_vote_only() const;
  [[nodiscard]] bool has_committed_in_term() const;
  [[nodiscard]] std::uint64_t chance(std::uint64_t below);

  settings with_;
  log log_;
  hard_state hard_;
  role role_ = role::follower;
  member_id leader_;
  log_index commit_;
  log_index applied_;
  log_index durable_;
  log_index given_;  ///< committed entries handed out up to here
  configuration members_;
  log_index members_index_;
  std::uint64_t now_ms_ = 0;
  std::uint64_t chance_;

  std::uint32_t ticks_ = 0;  ///< follower: since the leader was heard or a vote given
  std::uint32_t timeout_ = 0;
  std::uint32_t ticks_silent_ = 0;   ///< since quorum contact
  std::uint32_t ticks_at_rest_ = 0;  ///< of a spare: silence of its leader that is no loss
  bool lost_leader_link_ = false;
  bool may_lead_ = true;
  std::map<member_id, bool> votes_;

  std::map<member_id, progress> progress_;  ///< leader: everybody else
  std::uint32_t ticks_to_heartbeat_ = 0;
  std::uint32_t quiet_heartbeats_ = 0;  ///< since the last own entry; then they come less often
  std::size_t uncommitted_bytes_ = 0;
  member_id transfer_to_;
  std::uint32_t transfer_ticks_ = 0;
  std::vector<waiting_read> reads_;
  std::uint64_t read_round_ = 0;                      ///< last one begun
  std::uint64_t confirmed_round_ = 0;                 ///< last one that a quorum has answered
  std::map<std::uint64_t, std::uint32_t> forwarded_;  ///< ticks that each waits, by tag

  digest_ring digests_;
  digest_judge judge_;  ///< leader
  bool condemned_ = false;
  std::optional<log_index> whole_from_;  ///< condemned, and its state was replaced
  std::uint32_t ask_ticks_ = 0;          ///< until a condemned one asks again

  repair_progress repair_;
};

}  // namespace muster::raft
