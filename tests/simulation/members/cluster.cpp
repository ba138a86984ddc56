#include "tests/simulation/members/cluster.hpp"

#include "actors/roles/roles_core.hpp"
#include "schemas/codec/codec.hpp"
#include "tests/simulation/members/describe.hpp"

#include <algorithm>

namespace muster::simulation {

cluster::cluster(const cluster_settings& with, schedule& time, network& net, chance& random,
                 marks& met, invariants& rules)
    : with_(with), time_(time), net_(net), random_(random), met_(met), rules_(rules) {
  for (std::size_t i = 0; i < with_.members; ++i) add_member();
  raft::configuration only;
  only.voters = {{1}};
  nodes_[0].m.kept().bootstrap(only);
}

node& cluster::add_member() {
  auto& n = nodes_.emplace_back(member_id{nodes_.size() + 1}, rules_, met_);
  n.tick_ms = with_.tick_ms;
  if (with_.trusts_damaged_logs) n.m.kept().trust_damaged_logs();
  wanted_.insert(n.m.id());
  return n;
}

node* cluster::leader() {
  node* found = nullptr;
  for (auto& n : nodes_)
    if (n.m.is_up() && n.m.core().role_now() == raft::role::leader &&
        (!found || n.m.core().hard().term > found->m.core().hard().term))
      found = &n;
  return found;
}

// --- time

/// Later, if the member still runs in the same start; a paused one does it when it goes on.
void cluster::run_for(node& n, std::uint64_t delay_ms, std::function<void()> what) {
  time_.in(delay_ms, [this, &n, started = n.m.started(), what = std::move(what)]() mutable {
    if (!n.m.is_up() || n.m.started() != started) return;
    if (time_.now_ms() < n.paused_until_ms)
      return run_for(n, n.paused_until_ms - time_.now_ms(), std::move(what));
    what();
  });
}

/// Everything that waits keeps its order; what was in the mailbox comes before the next tick.
void cluster::pause(node& n, std::uint64_t until_ms) {
  n.paused_until_ms = std::max(n.paused_until_ms, until_ms);
  met_.hit(mark::paused);
}

void cluster::tick(node& n) {
  run_for(n, n.tick_ms, [this, &n] { tick(n); });
  const auto wall = static_cast<std::int64_t>(1'000'000 + time_.now_ms()) + n.clock_off_ms;
  step(n, raft::tick{static_cast<std::uint64_t>(std::max<std::int64_t>(wall, 0))});
  if (!n.m.is_up()) return;
  look(n);
  if (n.m.is_up() && ++n.ticks % 4 == 0) plan_roles(n);
}

// --- life

void cluster::boot(node& n) {
  if (n.m.is_up() || n.m.is_damaged()) return;
  raft::settings s;
  s.self = n.m.id();
  s.seed = random_.next();
  s.append_bytes_max = with_.append_bytes_max;
  s.inflight_bytes_max = with_.inflight_bytes_max;
  s.uncommitted_bytes_max = with_.uncommitted_bytes_max;
  s.spare_rest_ticks = with_.spare_rest_ticks;
  if (!n.m.start(s).ok()) return;
  if (told_)
    *told_ << time_.now_ms() << " member " << n.m.id().value << " starts: " << describe(n.m.core())
           << "\n";
  n.disk_is_full = false;
  n.paused_until_ms = 0;
  n.apply_at_ms = time_.now_ms();
  n.is_condemned = n.m.core().is_condemned();
  n.led_by = {};
  n.is_gathering = false;
  n.snapshot_in_use.reset();
  n.next_sequence = n.m.core().is_repairing() ? 2 : 1;  // 1 is the repair notice
  const auto started = n.m.started();
  const raft::log_keeping::bounds between{with_.log_kept, with_.log_kept * 400};
  n.at.emplace(
      desks{{n.m.id(), started}, raft::read_desk(started), {}, {between, n.m.kept().start()}});
  n.at->reads.applied(n.m.state().meta.index);
  run_for(n, random_.below(n.tick_ms), [this, &n] { tick(n); });
  for (auto& other : nodes_)
    if (other.m.is_up() && &other != &n && net_.is_linked(n.m.id(), other.m.id()))
      notify_link(n.m.id(), other.m.id(), true);
}

void cluster::crash(node& n) {
  if (!n.m.is_up()) return;
  n.fails_at = stage::none;
  n.m.stop();
  if (told_) *told_ << time_.now_ms() << " member " << n.m.id().value << " goes down\n";
  auto& kept = n.m.kept();
  const auto fate = static_cast<write_fate>(random_.below(4));
  if (kept.is_writing())
    met_.hit(fate == write_fate::lost    ? mark::tail_lost
             : fate == write_fate::whole ? mark::write_whole_untold
                                         : mark::write_torn);
  kept.cut_power(fate, random_);
  rules_.synced(n.m.id());
  hear.went_down(n);
  n.at.reset();
  for (auto& other : nodes_) {
    if (&other == &n) continue;
    net_.end_session(n.m.id(), other.m.id());
    if (!other.m.is_up() || !net_.is_linked(n.m.id(), other.m.id()) || random_.one_in(4)) continue;
    run_for(other, 1 + random_.below(20),
            [this, &other, gone = n.m.id()] { on_session(other, gone, false); });
  }
}

void cluster::notify_link(member_id a, member_id b, bool is_up) {
  for (const auto& [self, peer] : {std::pair{a, b}, std::pair{b, a}}) {
    auto& n = at(self);
    if (!n.m.is_up()) continue;
    run_for(n, random_.below(5), [this, &n, peer = peer, is_up] { on_session(n, peer, is_up); });
  }
}

/// What was under way in the old session is lost.
void cluster::on_session(node& n, member_id peer, bool is_up) {
  if (is_up)
    step(n, raft::link_up{peer});
  else
    step(n, raft::link_down{peer});
  if (!n.m.is_up()) return;
  if (peer == n.m.core().leader()) n.at->writes.say_again();
  if (is_up) look(n);
}

bool cluster::power_fails(node& n, stage where) {
  if (n.fails_at != where) return false;
  constexpr auto first = static_cast<std::size_t>(mark::crash_before_sends);
  met_.hit(static_cast<mark>(first + static_cast<std::size_t>(where) - 1));
  crash(n);
  return true;
}

// --- the driver's order

void cluster::step(node& n, const raft::input& in) {
  if (!n.m.is_up()) return;
  n.m.step(in, !with_.gathers);
  const auto& c = n.m.core();
  mix(trace_, time_.now_ms() << 8 | n.m.id().value);
  mix(trace_, in.index() << 2 | static_cast<std::uint64_t>(c.role_now()));
  mix(trace_, c.hard().term.value << 32 | c.commit_index().value);
  mix(trace_, c.entries().last().value);
  if (told_)
    *told_ << time_.now_ms() << " member " << n.m.id().value << ": " << describe(in) << " => "
           << describe(c) << "\n";
  if (!with_.gathers) return carry_out(n);
  if (std::exchange(n.is_gathering, true)) return;
  run_for(n, random_.below(3), [this, &n] {
    n.is_gathering = false;
    n.m.finish();
    carry_out(n);
  });
}

void cluster::carry_out(node& n) {
  follow_standing(n);
  auto& out = n.m.out();
  if (!out.messages.empty() && power_fails(n, stage::before_sends)) return;
  for (const auto& m : n.m.take_sends()) send(n, m);
  if (with_.lies_about_disks)
    for (const auto& m : n.m.take_replies_too_early()) send(n, m);
  write_out(n);
  if (!n.m.is_up()) return;
  if (auto committed = n.m.take_committed(); !committed.empty()) {
    n.at->keeping.committed(committed);
    n.apply_at_ms = std::max(n.apply_at_ms, time_.now_ms() + random_.below(4));  // in order
    run_for(n, n.apply_at_ms - time_.now_ms(),
            [this, &n, committed = std::move(committed)] { apply(n, committed); });
  }
  if (out.fetch_snapshot && n.at->keeping.begin_fetch()) fetch_snapshot(n);
  out.fetch_snapshot.reset();
  if (const auto to = std::exchange(out.submit_repair_notice_to, {})) submit_repair_notice(n, to);
  answer(n);
  if (n.m.is_up()) follow_leader(n);
}

void cluster::follow_leader(node& n) {
  const std::pair now{n.m.core().leader(), n.m.core().hard().term};
  if (std::exchange(n.led_by, now) == now) return;
  n.at->writes.say_again();
  look(n);
}

void cluster::write_out(node& n) {
  const auto& out = n.m.out();
  if (!n.m.is_writing() && (out.hard || out.begins_behind || !out.entries.empty()) &&
      power_fails(n, stage::before_write))
    return;
  if (!n.m.begin_write()) return;
  const bool is_slow = time_.now_ms() < n.slow_until_ms;
  if (is_slow) met_.hit(mark::disk_slow);
  const auto delay = is_slow ? random_.between(300, 3'000) : 1 + random_.below(20);
  if (std::exchange(cuts_power_, false)) {
    is_cut_due_ = true;
    time_.in(random_.below(delay + 1), [this] {
      if (!std::exchange(is_cut_due_, false)) return;
      met_.hit(mark::power_cut);
      for (auto& other : nodes_) crash(other);
    });
  }
  run_for(n, delay / 2, [this, &n] { power_fails(n, stage::in_write); });
  run_for(n, delay, [this, &n] { disk_done(n); });
}

void cluster::disk_done(node& n) {
  if (n.disk_is_full) {  // the member stops before it can say anything
    met_.hit(mark::disk_full);
    return crash(n);
  }
  n.m.sync_write();
  if (power_fails(n, stage::before_replies)) return;
  for (const auto& m : n.m.end_write()) send(n, m);
  if (power_fails(n, stage::before_durable_told)) return;
  n.m.tell_durable();
  carry_out(n);
}

void cluster::apply(node& n, const std::vector<raft::entry>& entries) {
  if (power_fails(n, stage::before_apply)) return;
  std::vector<std::uint64_t> settled;
  n.m.apply(entries, [&](const command& c, const outcome& done, log_index index) {
    settled.push_back(c.id.sequence);
    hear.settled(n, c, done, index);
  });
  n.at->writes.applied(settled);
  n.m.tell_applied();
  follow_standing(n);
  if (!n.m.is_up()) return;
  n.at->reads.applied(n.m.state().meta.index);
  if (n.at->keeping.begin_flush()) run_for(n, random_.below(30), [this, &n] { flush(n); });
  carry_out(n);
}

void cluster::flush(node& n) {
  if (power_fails(n, stage::before_flush)) return;
  const auto at = n.m.flush();
  if (power_fails(n, stage::before_cut)) return;
  const auto cut = n.at->keeping.flushed(at, n.m.core().entries(), n.snapshot_in_use,
                                         n.m.out().begins_behind.has_value());
  if (!cut) return;
  n.m.cut_log(*cut);
  carry_out(n);
}

void cluster::fetch_snapshot(node& n) {
  const auto from = n.m.out().fetch_from;
  const auto offered = n.m.out().fetch_snapshot->index;
  auto& source = at(from);
  const auto can_send = [this, &n, &source] {
    return source.m.is_up() && net_.is_linked(n.m.id(), source.m.id()) &&
           !source.m.core().is_condemned();
  };
  std::shared_ptr<const saved_state> state;
  if (can_send() && source.m.state().meta.index >= offered) {
    state = std::make_shared<const saved_state>(source.m.state());
    source.snapshot_in_use = state->meta.index;
  }
  const auto takes_ms = random_.one_in(n.is_condemned ? 2 : 4) ? random_.between(500, 8'000)
                                                               : random_.between(20, 120);
  run_for(n, takes_ms, [this, &n, &source, state, can_send] {
    if (!state || !can_send()) return n.at->keeping.fetch_failed();
    n.apply_at_ms = std::max(n.apply_at_ms, time_.now_ms() + random_.below(20));
    run_for(n, n.apply_at_ms - time_.now_ms(), [this, &n, state] { install(n, state); });
    time_.in(1'000, [&source] { source.snapshot_in_use.reset(); });
  });
}

/// In the order of apply, as the real applier does it.
void cluster::install(node& n, const std::shared_ptr<const saved_state>& state) {
  if (power_fails(n, stage::before_install)) return;
  if (!n.m.install(state)) return n.at->keeping.fetch_failed();
  if (power_fails(n, stage::before_install_told)) return;
  n.at->keeping.installed(state->meta);
  n.m.tell_installed();
  n.at->reads.applied(state->meta.index);
  n.at->writes.say_again();  // own writes that the snapshot holds were not seen to apply
  carry_out(n);
  look(n);
}

/// The mark of a condemned member reaches the disk in the order of apply.
void cluster::follow_standing(node& n) {
  const auto& c = n.m.core();
  const bool leads = c.role_now() == raft::role::leader;
  if (leads && n.m.state().is_wrong && !most_are_right(c.members())) rules_.let_wrong_prevail();
  if (std::exchange(n.is_condemned, c.is_condemned()) == c.is_condemned() || !c.is_condemned())
    return;
  met_.hit(leads ? mark::leader_condemned : mark::member_condemned);
  rules_.condemned(n.m.id(), n.m.state(), most_are_right(c.members()));
  n.apply_at_ms = std::max(n.apply_at_ms, time_.now_ms() + random_.below(4));
  run_for(n, n.apply_at_ms - time_.now_ms(), [&n] { n.m.condemn(); });
  look(n);
}

bool cluster::most_are_right(const raft::configuration& members) {
  const auto is_right = [&](member_id id) {
    const auto& m = at(id).m;
    return !(m.is_up() ? m.state() : *at(id).m.kept().state()).is_wrong;
  };
  for (const auto* set : {&members.voters, &members.outgoing}) {
    const auto count = static_cast<std::size_t>(std::count_if(set->begin(), set->end(), is_right));
    if (!set->empty() && count * 2 <= set->size()) return false;
  }
  return true;
}

void cluster::answer(node& n) {
  auto& out = n.m.out();
  out.standings.clear();
  raft::write_orders orders;
  for (const auto& a : std::exchange(out.accepted, {})) n.at->writes.accepted(a.tag);
  for (const auto& r : std::exchange(out.refused, {})) n.at->writes.refused(r, orders);
  for (const auto& r : std::exchange(out.reads, {})) {
    if (n.m.state().meta.index < r.index) met_.hit(mark::read_waits_for_apply);
    n.at->reads.ready(r);
  }
  for (const auto& r : std::exchange(out.reads_refused, {})) n.at->reads.refused(r);
  carry(n, orders, {});
}

void cluster::plan_roles(node& n) {
  if (!with_.plans_roles || n.m.core().role_now() != raft::role::leader || n.is_condemned) return;
  const auto now = n.m.core().status();
  std::vector<roles::candidate> candidates;
  for (const auto id : wanted_) {
    auto& other = at(id);
    if (other.m.started().value == 0) continue;  // has not joined yet
    roles::candidate c;
    c.id = id;
    c.is_online = other.m.is_up() && net_.is_linked(n.m.id(), id);
    c.is_caught_up = id == n.m.id();
    for (const auto& p : now.progress)
      if (p.peer == id) c.is_caught_up = p.match >= now.commit && !p.condemned;
    candidates.push_back(c);
  }
  auto next = roles::plan(now.members, candidates, n.m.id(), {});
  n.at->roles.wish({now.term, now.members, next ? std::move(next->next) : now.members});
  look_at_roles(n);
}

void cluster::look_at_roles(node& n) {
  if (const auto change = n.at->roles.look(n.m.core())) step(n, *change);
}

// --- clients and messages

void cluster::write(node& n, const command_body& body, std::uint64_t patience_ms) {
  auto write = std::make_shared<raft::pending_write>();
  write->id = {n.m.id(), n.m.started(), n.next_sequence++};
  write->command = codec::encode(command{write->id, {}, {}, body});
  write->deadline = now() + std::chrono::milliseconds(patience_ms);
  raft::write_orders orders;
  n.at->writes.ask(std::move(write), look_out(n), orders);
  carry(n, orders, {});
}

void cluster::read(node& n, std::uint64_t patience_ms,
                   std::function<void(result<log_index>)> then) {
  std::vector<raft::read_tag> asked;
  n.at->reads.ask(std::make_shared<raft::pending_read>(
                      now() + std::chrono::milliseconds(patience_ms), std::move(then)),
                  look_out(n), asked);
  carry(n, {}, asked);
}

raft::outlook cluster::look_out(node& n) {
  std::set<member_id> sessions;
  for (auto& other : nodes_)
    if (other.m.is_up() && net_.is_linked(n.m.id(), other.m.id())) sessions.insert(other.m.id());
  return raft::look_out(n.m.core(), sessions, std::chrono::milliseconds(n.tick_ms),
                        [](member_id id) { return std::to_string(id.value); });
}

void cluster::look(node& n) {
  if (!n.m.is_up()) return;
  raft::write_orders orders;
  std::vector<raft::read_tag> asked;
  const auto out = look_out(n);
  n.at->writes.look(now(), out, orders);
  n.at->reads.look(now(), out, asked);
  carry(n, orders, asked);
}

/// Any of it may end the member, and with it what was to come.
void cluster::carry(node& n, const raft::write_orders& orders,
                    const std::vector<raft::read_tag>& asked) {
  const auto life = n.m.started();
  const auto runs = [&] { return n.m.is_up() && n.m.started() == life; };
  for (const auto& a : orders.answers) {
    if (!runs()) return;
    if (a.why.code != errc::unknown_outcome) rules_.refused({n.m.id(), life, a.sequence});
    hear.ended(n, a.sequence, a.why);
  }
  for (const auto& r : orders.refusals)
    deliver(
        n.m.id(), r.to,
        [this, r, by = n.m.id()](node& there) {
          raft::write_orders more;
          there.at->writes.refused_by(by, {r.tag}, r.why, more);
          carry(there, more, {});
        },
        true);
  for (const auto& c : orders.copies)
    if (runs()) submit(n, c);
  for (const auto tag : asked)
    if (runs()) step(n, raft::read{tag});
}

void cluster::submit(node& n, const raft::write_orders::copy& c) {
  if (c.to == n.m.id()) return step(n, raft::propose{c.tag, c.write->command});
  if (random_.one_in(64)) {
    met_.hit(mark::window_full);
    raft::write_orders more;
    n.at->writes.not_sent(c.tag, true, more);
    return carry(n, more, {});
  }
  const auto from = n.m.id();
  const auto arrives = [this, c, from](node& there) {
    raft::write_orders more;
    if (const auto tag = there.at->writes.take_over(from, c.tag.value, look_out(there), more))
      step(there, raft::propose{*tag, c.write->command, from});
    else
      carry(there, more, {});
  };
  if (net_.has_sessions() || !random_.one_in(16)) return deliver(from, c.to, arrives, true);
  // Without sessions its sender may have started again before it comes.
  time_.in(random_.between(300, 4'000), [=, this] { deliver(from, c.to, arrives, true); });
}

void cluster::send(node& from, const raft::message& m) {
  ++sent_;
  mix(trace_, m.to.value << 8 | m.body.index());
  deliver(from.m.id(), m.to, [this, m](node& to) { receive(to, m); });
}

/// Like the driver, notices a heartbeat that names lost entries. With the rules of level 11, that
/// excludes the member. With the current rules, the damage must have been found at the start.
void cluster::receive(node& n, const raft::message& m) {
  const auto& c = n.m.core();
  const auto* beat = std::get_if<raft::heartbeat>(&m.body);
  if (beat && m.term >= c.hard().term && beat->commit > c.last_index() && !c.is_repairing()) {
    if (!with_.trusts_damaged_logs)
      return rules_.fail("heartbeat_is_within_the_log", told(n.m.id()) + " lacks its commit index");
    crash(n);
    return n.m.retire();
  }
  step(n, raft::received{m});
  if (n.m.is_up()) look_at_roles(n);
}

void cluster::submit_repair_notice(node& n, member_id leader) {
  deliver(n.m.id(), leader, [this, from = n.m.id(), notice = n.m.repair_notice()](node& there) {
    raft::write_orders refusals;
    if (const auto tag = there.at->writes.take_over(from, 0, look_out(there), refusals))
      step(there, raft::propose{*tag, notice, from});
  });
}

void cluster::deliver(member_id from, member_id to, std::function<void(node&)> what, bool once) {
  if (to.value > nodes_.size()) return;
  const auto session = net_.session(from, to);
  auto arrivals = net_.arrivals_ms(from, to, time_.now_ms());
  if (once && arrivals.size() > 1) arrivals.resize(1);
  for (const auto at_ms : arrivals)
    time_.in(at_ms - time_.now_ms(),
             [this, from, to, session, what] { arrive(from, to, session, what); });
}

void cluster::arrive(member_id from, member_id to, std::uint64_t session,
                     const std::function<void(node&)>& what) {
  auto& n = at(to);
  if (!n.m.is_up()) return;
  if (net_.has_sessions() && (net_.session(from, to) != session || !net_.is_open(from, to))) return;
  if (time_.now_ms() < n.paused_until_ms) {
    time_.in(n.paused_until_ms - time_.now_ms(),
             [this, from, to, session, what] { arrive(from, to, session, what); });
    return;
  }
  what(n);
}

}  // namespace muster::simulation
