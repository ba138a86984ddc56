#include "actors/raft/raft_actor.hpp"

#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/basic/wall_clock.hpp"

#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

#include <utility>

namespace muster::raft {

namespace {

constexpr std::size_t entries_held_max = 64;
constexpr log_keeping::bounds between_flushes{limits::log_kept_entries_max / 2,
                                              limits::log_kept_bytes_max / 2};

constexpr int ticks_a_beat_at_rest = 4;

/// Most members of a large cluster are spares, and waking up is most of what they do.
bool is_at_rest(const cluster_facts& facts, member_id self) {
  const auto* me = facts.find(self);
  return facts.is_large() && me && me->role == "spare";
}

}  // namespace

driver::driver(raft_handle::broker_pointer self, driver_settings with)
    : self_(self),
      with_(std::move(with)),
      core_(with_.core, std::move(with_.start)),
      keeping_(between_flushes, core_.entries().start()),
      writes_(with_.core.self, with_.started),
      reads_(with_.started),
      applied_(core_.applied_index()),
      tick_period_(with_.facts()->election_timeout / with_.core.election_ticks),
      is_condemned_(core_.is_condemned()),
      is_repairing_(core_.is_repairing()) {
  reads_.applied(applied_);
  with_.show_voters(core_.members(), core_.leader());
  show_board();
}

void driver::step(const input& in) {
  core_.step(in, out_);
  if (carry_out_asked_) return;
  carry_out_asked_ = true;
  // Behind what is in the mailbox now: that is gathered, too. Anonymous: see link_actor.
  caf::anon_send(caf::actor_cast<raft_handle>(self_), carry_out{});
}

void driver::on_beat() {
  if (const auto now = clock::now(); now >= next_tick_) {
    const bool rests =
        is_at_rest(*with_.facts(), with_.core.self) && !is_voter(core_.members(), with_.core.self);
    const auto due = rests ? 1 + (now - next_tick_) / tick_period_ : 1;
    next_tick_ = now + tick_period_;
    for (int i = 0; i < due && i < ticks_a_beat_at_rest; ++i) tick_core();
  }
  look_at_applied();
  take_writes();  // also while others wait for their quorum: it may be gone
  take_reads();
  hand_to_applier();
  look();
}

void driver::tick_core() {
  ++ticks_;
  counts().log_turns.fetch_add(1, std::memory_order_relaxed);
  const auto common_ms = wall_ms() + static_cast<std::uint64_t>(with_.clock_offset_ms());
  const auto facts = with_.facts();
  const auto rest_ticks = facts->is_large() ? limits::spare_rest / tick_period_ : 0;
  core_.let_spares_rest(static_cast<std::uint32_t>(rest_ticks));
  step(tick{stamps_.read(common_ms, steady_ms(), core_.role_now() == role::leader)});
  look_at_roles();
  if (ticks_ % 16 == 0) {
    tick_period_ = facts->election_timeout / with_.core.election_ticks;
    with_.show_voters(core_.members(), core_.leader());
  }
  if (with_.is_blocked()) core_.forbid_leading();
  show_board();
}

// --- carrying out

void driver::carry_out_now() {
  look_at_applied();
  look_at_writes();
  carry_out_asked_ = false;
  core_.finish(out_);
  follow_pace();
  say_and_write();
  if (!may_apply_later()) hand_to_applier();
  answer_askers();
  // A state that this build cannot go on from would only take the place of the next one.
  if (out_.fetch_snapshot && !with_.is_blocked() && keeping_.begin_fetch())
    with_.fetch_snapshot(out_.fetch_from, *out_.fetch_snapshot);
  out_.fetch_snapshot.reset();
  if (const auto to = std::exchange(out_.submit_repair_notice_to, {})) submit_repair_notice(to);
  for (const auto& [id, is_wrong] : std::exchange(out_.standings, {}))
    with_.note_standing(id, is_wrong);
  if (!std::exchange(out_.status_changed, false)) return;
  follow_standing();
  follow_repair();
  with_.show_voters(core_.members(), core_.leader());
  show_board();
  const auto leader = core_.leader();
  const auto term = core_.hard().term;
  if (leader == last_leader_ && term == last_term_) return;
  if (leader) log_reelection(leader, term);
  last_leader_ = leader;
  last_term_ = term;
  writes_.say_again();  // a new leader may not have them
  look();
}

/// Logs that the leader has won another term. A change of the leader has a lifecycle event instead.
void driver::log_reelection(member_id leader, raft_term term) {
  const auto facts = with_.facts();
  const auto* known = facts->find(leader);
  const auto before = std::exchange(logged_term_, term);
  if (!before || before == term || !known || known->role != "leader") return;
  log_line(log_part::state, log_level::info,
           "Cluster member \"" + known->name + "\" was elected leader again for term " +
               std::to_string(term.value));
}

/// A heartbeat names only entries that this member has acknowledged as durable. If the log lacks
/// them, its disk was set back: the member may have forgotten votes too, and must take no part.
void driver::check_log_is_whole(const message& m) {
  const auto* beat = std::get_if<heartbeat>(&m.body);
  if (has_lost_entries_ || core_.is_repairing() || !beat || m.term < core_.hard().term) return;
  if (beat->commit <= core_.last_index()) return;
  if (with_.repairs_lost_entries) {
    step(log_damaged{});
    return follow_repair();
  }
  has_lost_entries_ = true;
  core_.forbid_leading();
  if (with_.show_lost_entries) with_.show_lost_entries(core_.last_index(), beat->commit);
}

/// Following a leader that was set back would mix two histories, and give up this member's files.
void driver::check_leader_has_committed(const message& m) {
  const auto* append = std::get_if<append_request>(&m.body);
  if (has_lost_entries_ || core_.is_repairing() || !append || m.term < core_.hard().term ||
      !core_.contradicts_committed(*append))
    return;
  has_lost_entries_ = true;
  core_.forbid_leading();
  if (with_.show_leader_set_back) with_.show_leader_set_back();
}

/// The notice has a request id, so the state machine applies it once, however often it is sent.
void driver::submit_repair_notice(member_id leader) {
  if (!repair_notice_) {
    const auto sequence = with_.waiters->open([](const result<outcome>&) {});
    if (!sequence) return;                 // the core asks again
    with_.waiters->refuse(*sequence, {});  // the outcome arrives in a snapshot, so nobody waits
    repair_notice_ = {
        {with_.core.self, with_.started, *sequence}, {}, "repair", with_.describe_damage()};
  }
  with_.send(leader, codec::submit{0, codec::encode(*repair_notice_)});
}

void driver::follow_repair() {
  if (core_.is_repairing() == is_repairing_) return;
  is_repairing_ = core_.is_repairing();
  repair_notice_.reset();
  with_.show_repair(is_repairing_);
}

/// A leader learns from its commits how far away a quorum is.
void driver::follow_pace() {
  if (core_.role_now() != role::leader) return pace_.forget();
  const auto now = clock::now();
  if (!out_.committed.empty()) pace_.committed(out_.committed.back().index, now);
  if (!out_.entries.empty()) pace_.sent(out_.entries.back().index, now);
  core_.allow_appends(pace_.appends());
}

void driver::send_all(std::vector<message>& messages) {
  for (auto& m : messages) {
    const auto to = m.to;
    with_.send(to, codec::link_body{std::move(m)});
  }
  messages.clear();
}

void driver::say_and_write() {
  disk_.release(out_);
  send_all(out_.messages);
  if (auto batch = disk_.begin(out_)) self_->send(with_.writer, *std::move(batch));
}

void driver::on_written() {
  auto ended = disk_.end();
  send_all(ended.messages);
  if (ended.reached) step(*ended.reached);
  say_and_write();
}

/// While entries stream in, a follower where nobody waits applies many at once: its disk comes
/// first, that is what the leader waits for.
bool driver::may_apply_later() const {
  const auto& held = out_.committed;
  return !held.empty() && held.size() < entries_held_max &&
         held.back().index < core_.last_index() && core_.role_now() == role::follower &&
         !writes_.has_own() && reads_.is_empty();
}

void driver::hand_to_applier() {
  if (out_.committed.empty()) return;
  keeping_.committed(out_.committed);
  self_->send(with_.applier, commit_batch{std::exchange(out_.committed, {})});
}

void driver::answer_askers() {
  for (const auto& a : out_.accepted) writes_.accepted(a.tag);
  for (const auto& r : out_.refused) writes_.refused(r, orders_);
  for (const auto& r : out_.reads) reads_.ready(r);
  for (const auto& r : out_.reads_refused) reads_.refused(r);
  out_.accepted.clear();
  out_.refused.clear();
  out_.reads.clear();
  out_.reads_refused.clear();
  carry_orders();
  look_at_reads();
  if (!reads_.is_empty()) look_at_applied();  // the next one wakes this actor
}

// --- writes and reads

outlook driver::look_out() const {
  const auto name_of = [this](member_id id) {
    const auto facts = with_.facts();
    const auto* m = facts->find(id);
    return m ? m->name : "member " + std::to_string(id.value);
  };
  return raft::look_out(core_, sessions_, tick_period_, name_of,
                        clock::now() - voter_connected_at_);
}

void driver::on_inboxes() {
  look_at_reads();
  look_at_writes();
}

/// One group is in a round, the next waits for its round at the leader, and others gather.
void driver::look_at_reads() {
  if (reads_.under_way() < 2) take_reads();
}

void driver::take_reads() {
  const auto all = with_.reads->take();
  if (all.empty()) return;
  const auto now = look_out();
  for (const auto& one : all) reads_.ask(one, now, asked_);
  carry_orders();
}

/// A leader whose quorum is near has one group on its way, and the next gathers.
void driver::look_at_writes() {
  if (core_.role_now() != role::leader) return take_writes();
  if (!pace_.is_long() && core_.commit_index() < core_.last_index()) return;
  take_writes(pace_.next_group(with_.waiters->size()));
  if (is_group_timed_ || with_.writes->is_empty()) return;
  is_group_timed_ = true;
  caf::delayed_anon_send(caf::actor_cast<raft_handle>(self_), pace_.patience(), group_due{});
}

void driver::on_group_due() {
  is_group_timed_ = false;
  if (core_.commit_index() == core_.last_index()) take_writes();
}

void driver::take_writes(std::size_t enough) {
  auto all = with_.writes->take(enough);
  if (all.empty()) return;
  const auto now = look_out();
  for (auto& one : all) writes_.ask(std::move(one), now, orders_);
  carry_orders();
}

void driver::look() {
  const auto time = clock::now();
  const auto now = look_out();
  writes_.look(time, now, orders_);
  reads_.look(time, now, asked_);
  carry_orders();
}

void driver::carry_orders() {
  for (const auto& c : orders_.copies) send_copy(c);
  for (auto& a : orders_.answers) {
    const auto code = a.why.code;
    if (!with_.waiters->refuse(a.sequence, std::move(a.why))) continue;
    if (code == errc::unknown_outcome) counts().writes_unknown.fetch_add(1);
    if (code == errc::no_quorum) counts().writes_refused.fetch_add(1);
  }
  for (auto& r : orders_.refusals) with_.send(r.to, codec::submit_refused{r.tag, std::move(r.why)});
  for (const auto tag : asked_) step(muster::raft::read{tag});
  orders_.copies.clear();
  orders_.answers.clear();
  orders_.refusals.clear();
  asked_.clear();
}

void driver::send_copy(const write_orders::copy& c) {
  if (c.to == with_.core.self) return step(propose{c.tag, c.write->command});
  const bool is_full = with_.is_full(c.to);
  if (is_full || !with_.send(c.to, codec::submit{c.tag.value, c.write->command}))
    writes_.not_sent(c.tag, is_full, orders_);
}

// --- other members

void driver::on_link(member_id peer, const codec::link_body& body) {
  if (const auto* m = std::get_if<message>(&body)) {
    if (m->from != peer || m->to != with_.core.self) return;
    check_log_is_whole(*m);
    check_leader_has_committed(*m);
    if (!has_lost_entries_ && !is_beyond_its_level(*m)) {
      step(received{*m});
      look_at_roles();
    }
  } else if (const auto* s = std::get_if<codec::submit>(&body)) {
    on_submit(peer, *s);
  } else if (const auto* r = std::get_if<codec::submit_refused>(&body)) {
    writes_.refused_by(peer, {r->tag}, r->why, orders_);
    carry_orders();
  }
}

/// What no member could read must not get into the log.
void driver::on_submit(member_id peer, const codec::submit& s) {
  const auto refuse = [&](failure why) {
    with_.send(peer, codec::submit_refused{s.tag, std::move(why)});
  };
  if (s.command.size_bytes() > limits::command_bytes_max)
    return refuse(fail(errc::too_large, "the object is too large"));
  if (auto readable = codec::decode_command(s.command); !readable)
    return refuse(fail(errc::bad_request,
                       "the leader cannot decode the command: the members run different builds, or "
                       "the command is damaged"));
  if (const auto tag = writes_.take_over(peer, s.tag, look_out(), orders_))
    return step(propose{*tag, s.command, peer});
  carry_orders();
}

/// A member that applies nothing any more takes no more entries than its log may keep.
bool driver::is_beyond_its_level(const message& m) const {
  const auto* append = std::get_if<append_request>(&m.body);
  return append && !append->entries.empty() && with_.is_blocked() &&
         !keeping_.has_room(core_.last_index(), applied_);
}

void driver::on_session(member_id peer, bool is_up) {
  if (is_up) {
    sessions_.insert(peer);
    if (std::ranges::count(core_.members().voters, peer) != 0) voter_connected_at_ = clock::now();
    step(link_up{peer});
  } else {
    sessions_.erase(peer);
    step(link_down{peer});
  }
  if (peer == core_.leader()) writes_.say_again();  // what was under way in the old session is lost
  if (is_up) look();
  show_board();
}

// --- roles

void driver::on_wish(wish_members wish) {
  roles_.wish(std::move(wish));
  look_at_roles();
}

void driver::look_at_roles() {
  if (const auto change = roles_.look(core_)) step(*change);
}

void driver::on_let_lead(member_id next) {
  if (const auto change = role_desk::let_lead(next, core_)) step(*change);
}

// --- apply, compaction, snapshots

void driver::look_at_applied() {
  const bool wakes = !reads_.is_empty() || is_at_rest(*with_.facts(), with_.core.self);
  for (const auto& report : with_.applied->take(wakes)) on_applied(report);
}

void driver::on_applied(const applied_report& report) {
  writes_.applied(report.settled);
  applied_ = report.index;
  step(applied{report.index, report.digests});
  follow_standing();  // it may have turned out to be wrong: then nothing is read from it
  reads_.applied(applied_);
  if (report.members_changed) show_board();
  if (keeping_.begin_flush()) self_->send(with_.applier, flush_state{});
}

void driver::on_flushed(const snapshot_meta& at) {
  const auto cut = keeping_.flushed(at, core_.entries(), with_.snapshot_in_use(),
                                    out_.begins_behind.has_value());
  if (!cut) return;
  step(compact{*cut});
  self_->send(with_.writer, compact_log{*cut});
}

/// Own writes that the snapshot holds were not seen to apply: they are said again, and the request
/// id tells their outcome.
void driver::on_installed(const snapshot_meta& at) {
  look_at_applied();
  keeping_.installed(at);
  applied_ = at.index;
  if (core_.is_repairing()) fault_point("repair.snapshot_installed");
  step(snapshot_installed{at, repair_notice_ && with_.has_reached_request(repair_notice_->id)});
  reads_.applied(applied_);
  writes_.say_again();
  look();
}

/// What waits is answered by nothing that comes from a wrong state.
void driver::follow_standing() {
  if (core_.is_condemned() == is_condemned_) return;
  is_condemned_ = core_.is_condemned();
  with_.show_standing(is_condemned_);
  if (!is_condemned_) return;
  self_->send(with_.applier, condemn_state{});
  look();
}

void driver::show_board() {
  board_view view{core_.status(), applied_, {}, {}, 0, ticks_, tick_period_};
  for (const auto peer : sessions_) view.sessions[peer] = true;
  with_.board->show(std::move(view));
}

raft_handle::behavior_type raft_actor(raft_handle::stateful_broker_pointer<raft_actor_state> self,
                                      driver_settings with) {
  stop_on_exception(static_cast<caf::io::abstract_broker*>(self), "raft actor", with.stop);
  const auto beats_left_out = [facts = with.facts, id = with.core.self, waiters = with.waiters] {
    return is_at_rest(*facts(), id) && waiters->size() == 0 ? ticks_a_beat_at_rest - 1 : 0;
  };
  const auto facts = [board = with.board.get(), waiters = with.waiters.get()] {
    const auto now = board->get().raft;
    return string_map{{"first entry", std::to_string(now.first.value)},
                      {"last entry", std::to_string(now.last.value)},
                      {"waiting writes", std::to_string(waiters->size())}};
  };
  self->state.drive = std::make_unique<driver>(self, std::move(with));
  const auto tick_after = [self](std::chrono::milliseconds pause) {
    caf::delayed_anon_send(caf::actor_cast<raft_handle>(self), pause, tick_now{});
  };
  tick_after(self->state.drive->beat_period());
  return {
      [=](tick_now) {
        self->state.drive->on_beat();
        tick_after(self->state.drive->beat_period() * (1 + beats_left_out()));
      },
      [=](group_due) { self->state.drive->on_group_due(); },
      [=](look_into_inboxes) { self->state.drive->on_inboxes(); },
      [=](const from_link& m) { self->state.drive->on_link(m.peer, *m.body); },
      [=](const session_changed& m) { self->state.drive->on_session(m.peer, m.is_up); },
      [=](batch_written) { self->state.drive->on_written(); },
      [=](look_at_applied) { self->state.drive->look_at_applied(); },
      [=](const state_flushed& m) { self->state.drive->on_flushed(m.at); },
      [=](const state_installed& m) { self->state.drive->on_installed(m.at); },
      [=](const wish_members& m) { self->state.drive->on_wish(m); },
      [=](const let_lead& m) { self->state.drive->on_let_lead(m.next); },
      [=](awaited) { self->state.drive->on_awaited(); },
      [=](fetch_failed) { self->state.drive->on_fetch_failed(); },
      [=](carry_out) { self->state.drive->carry_out_now(); },
      [=](const link::inspect& m) { m.answer(facts()); },
  };
}

}  // namespace muster::raft
