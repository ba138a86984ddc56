#include "actors/health/health_actor.hpp"

#include "actors/raft/core/quorum.hpp"
#include "actors/raft/guarded.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/problems/warning_types.hpp"

#include <caf/stateful_actor.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace muster::health {

namespace {

constexpr auto look_every = std::chrono::milliseconds(200);
constexpr auto spare_looks_every = std::chrono::milliseconds(800);
/// This process was held up for so long: nobody could be heard meanwhile.
constexpr auto pause_min = std::chrono::seconds(1);

/// Longer than an election or a restart takes.
constexpr auto quorum_logged_after = std::chrono::seconds(5);

std::uint64_t ms(clock::duration d) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(d).count());
}

/// "1 day ahead": the largest unit that fits is enough to see what is wrong.
std::string time_apart(std::int64_t by_ms) {
  struct unit {
    std::int64_t ms;
    const char* name;
  };
  constexpr std::array<unit, 4> all{
      {{86'400'000, "day"}, {3'600'000, "hour"}, {60'000, "minute"}, {1'000, "second"}}};
  const auto size = std::abs(by_ms);
  const auto* fits =
      std::find_if(all.begin(), all.end() - 1, [&](const unit& u) { return size >= u.ms; });
  const auto count = (size + fits->ms / 2) / fits->ms;
  return std::to_string(count) + " " + fits->name + (count == 1 ? "" : "s") +
         (by_ms > 0 ? " ahead" : " behind");
}

}  // namespace

void watcher::look() {
  const auto now = clock::now();
  if (now - std::exchange(last_look_, now) > pause_min) {
    watching_since_ = now;
    progress_.clear();
  }
  const auto board = with_.board();
  log_quorum(board);
  if (board.raft.now != raft::role::leader || *writing_) return;
  const auto facts = with_.facts();
  std::vector<observed> all;
  const auto peers = with_.peers();
  const auto common_ms = common_offset_ms(peers);
  for (const auto& p : peers) {
    const auto* m = facts->find(p.id);
    if (!m) continue;
    observed o;
    o.id = p.id;
    o.is_noted_offline = m->is_offline;
    o.is_up = p.is_up;
    const auto counts_from = std::max(p.vouched, watching_since_);
    o.silent_ms = ms(now - std::min(now, std::max(p.last_heard, counts_from)));
    if (!p.is_up) o.closed_ms = ms(now - std::min(now, std::max(p.closed, counts_from)));
    o.skew_ms = p.skew_ms - common_ms;
    o.level = p.level;
    o.noted_level = m->level;
    o.is_noted_skewed = m->is_clock_off;
    o.is_whole = m->is_offline && is_whole(*m, p.is_up, board.raft);
    all.push_back(o);
  }
  if (const auto* self = facts->find(with_.self))
    all.push_back({with_.self, self->is_offline, true, 0, -common_ms, self->is_clock_off,
                   with_.level, self->level, true});  // it leads, so it is there
  if (const auto found = judge(all, ms(facts->offline_threshold), ms(limits::link_beat_period));
      !found.empty())
    note(found, all);
  note_clocks(judge_clocks(all, limits::clock_skew_max_ms), peers.size() > 1);
  settle_certificates(*facts, board.raft);
  note_stalls(*facts, board);
  raise_common_level(*facts);
}

void watcher::log_quorum(const raft::board_view& board) {
  const auto silence = board.raft.ticks_since_quorum * board.tick_period;
  if (!has_lost_quorum_ && silence >= quorum_logged_after) {
    has_lost_quorum_ = true;
    log_line(log_part::state, log_level::warning,
             "This member has had no contact with a quorum for " +
                 std::to_string(ms(silence) / 1000) +
                 " s and accepts no changes; `muster status` shows which members are missing");
  } else if (has_lost_quorum_ && board.raft.leader &&
             silence < limits::quorum_silence_max + board.tick_period) {
    has_lost_quorum_ = false;
    log_line(log_part::state, log_level::info, "This member has contact with a quorum again");
  }
}

/// Warns of voters that are connected and accept no entries, because their disk hangs or the repair
/// of their log does not end. A member without a session is offline instead.
void watcher::note_stalls(const cluster_facts& facts, const raft::board_view& board) {
  const auto& raft = board.raft;
  using finding = entry_progress::finding;
  if (std::exchange(progress_term_, raft.term) != raft.term) progress_.clear();
  if (const auto* self = facts.find(with_.self); self && self->is_stalled)
    write(settle_warning{warning_type::voter_stalled, with_.self, {}});
  for (const auto& p : raft.progress) {
    const auto* m = facts.find(p.peer);
    if (!m || (!p.active && !board.sessions.contains(p.peer))) progress_.erase(p.peer);
    if (!m) continue;
    const auto found =
        progress_[p.peer].observe(p.match, raft.last, ms(last_look_.time_since_epoch()));
    if (m->is_stalled && (found == finding::accepts || m->is_offline))
      write(settle_warning{warning_type::voter_stalled, p.peer, {}});
    if (!m->is_stalled && !m->is_offline && found == finding::stalled &&
        raft::is_voter(raft.members, p.peer))
      write(raise_warning{
          warning_type::voter_stalled,
          p.peer,
          {},
          "it is connected, but its log stays at entry " + std::to_string(p.match.value) + " of " +
              std::to_string(raft.last.value) +
              ", so it does not count as a healthy voter. Check its disk and its log",
          severity::high});
  }
}

/// Who has applied the warning has applied the certificate before it, and shows it.
void watcher::settle_certificates(const cluster_facts& facts, const raft::status_view& raft) {
  const auto has_applied = [&](const member_facts& m) {
    return m.id == with_.self ||  // the facts are what is applied here
           std::any_of(raft.progress.begin(), raft.progress.end(), [&](const auto& p) {
             return p.peer == m.id && p.applied >= m.certificate_missed;
           });
  };
  for (const auto& m : facts.members)
    if (m.certificate_missed && has_applied(m))
      write(settle_warning{warning_type::certificate_missed, m.id, {}});
}

/// Everything that was committed when its session came up has been applied there.
bool watcher::is_whole(const member_facts& m, bool is_up, const raft::status_view& raft) {
  if (!is_up) {
    whole_at_.erase(m.id);
    return false;
  }
  const auto wanted = whole_at_.try_emplace(m.id, raft.commit).first->second;
  for (const auto& p : raft.progress)
    if (p.peer == m.id) return p.applied >= wanted && !p.condemned && !m.owes;
  return false;
}

void watcher::note(const std::vector<verdict>& verdicts, const std::vector<observed>& all) {
  const auto wall_ms = ms(std::chrono::system_clock::now().time_since_epoch());
  note_health b;
  for (const auto& v : verdicts) {
    if (!v.is_offline) whole_at_.erase(v.id);
    const auto seen =
        std::find_if(all.begin(), all.end(), [&](const observed& o) { return o.id == v.id; });
    b.changes.push_back({v.id, v.is_offline, wall_ms - seen->silent_ms, v.level});
  }
  write(std::move(b));
}

/// @param are_most several agree: between two, nobody knows who is right
void watcher::note_clocks(const std::vector<clock_verdict>& verdicts, bool are_most) {
  for (const auto& v : verdicts)
    if (v.is_off)
      write(
          raise_warning{warning_type::clock_skew,
                        v.id,
                        {},
                        "its clock is " + time_apart(v.skew_ms) +
                            (are_most ? " of most members' clocks: correct the time on that "
                                        "member, for example with timedatectl set-ntp true"
                                      : " of the leader's clock: correct whichever clock is wrong"),
                        severity::low});
    else
      write(settle_warning{warning_type::clock_skew, v.id, {}});
}

/// From what is noted of all, so that every leader comes to the same.
void watcher::raise_common_level(const cluster_facts& facts) {
  if (facts.holds_level) return;
  std::vector<build> all;
  for (const auto& m : facts.members)
    all.push_back({!m.is_offline || (!m.role.empty() && m.role != "spare"), m.level});
  if (const auto level = common_level(all); level > facts.level) write(raise_level{level});
}

void watcher::write(command_body body) {
  ++*writing_;
  with_.write(std::move(body), [writing = writing_] { --*writing; });
}

string_map watcher::facts() const {
  const auto known = with_.facts();
  const auto board = with_.board();
  return {{"sessions",
           std::to_string(std::ranges::count(with_.peers(), true, &link::peer_health::is_up))},
          {"offline",
           std::to_string(std::ranges::count(known->members, true, &member_facts::is_offline))},
          {"quorum contact",
           std::to_string(ms(board.raft.ticks_since_quorum * board.tick_period)) + " ms ago"}};
}

caf::behavior health_actor(caf::stateful_actor<health_state>* self, health_settings with) {
  raft::stop_on_exception(self, "health monitor", with.stop);
  const auto pause = [facts = with.facts, id = with.self] {
    const auto now = facts();
    const auto* me = now->find(id);
    return me && me->role == "spare" ? spare_looks_every : look_every;
  };
  self->state.watch = std::make_unique<watcher>(std::move(with));
  self->delayed_send(self, look_every, caf::tick_atom_v);
  return {
      [=](caf::tick_atom) {
        self->state.watch->look();
        self->delayed_send(self, pause(), caf::tick_atom_v);
      },
      [=](const link::inspect& m) { m.answer(self->state.watch->facts()); },
  };
}

}  // namespace muster::health
