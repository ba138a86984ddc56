#include "tests/simulation/faults.hpp"

#include <algorithm>
#include <array>

namespace muster::simulation {

namespace {

struct damage_kind {
  log_damage kind;
  mark counted_as;
};
/// Format level 11 took the first two kinds for a valid log.
constexpr std::array<damage_kind, 6> damage_kinds{{
    {log_damage::emptied, mark::log_emptied},
    {log_damage::end_zeroed, mark::log_zeroed},
    {log_damage::file_zeroed, mark::log_zeroed},
    {log_damage::file_deleted, mark::log_file_deleted},
    {log_damage::file_truncated, mark::log_file_truncated},
    {log_damage::bit_flipped, mark::byte_flipped},
}};

bool is_candidate(const node& n) {
  return n.m.is_up() && n.m.core().role_now() == raft::role::candidate;
}

}  // namespace

void faults::damage_log() {
  auto* leader = members_.leader();
  damage_log_of(leader != nullptr && random_.one_in(3) ? *leader : any());
}

/// Watches the members for a second, and damages a member whose vote a candidate may still count.
void faults::damage_voter_of_an_election() {
  constexpr std::uint64_t watch_ms = 1'000;
  constexpr std::uint64_t step_ms = 10;
  const auto has_struck = std::make_shared<bool>(false);
  const auto strike_if_voted = [this, has_struck] {
    for (auto& n : members_.nodes()) {
      const auto vote = n.m.kept().hard().vote;
      if (*has_struck || !is_running_ || !vote || !is_candidate(members_.at(vote))) continue;
      *has_struck = true;
      damage_log_of(n);
    }
  };
  for (auto delay_ms = step_ms; delay_ms <= watch_ms; delay_ms += step_ms)
    time_.in(delay_ms, strike_if_voted);
}

/// The other members usually keep a quorum. Without a quorum, the cluster must stop, and stay safe.
void faults::damage_log_of(node& n) {
  const bool is_trusted = members_.trusts_damaged_logs();
  if (!n.m.started() || n.m.is_damaged()) return;
  if (!can_lose(n.m.id()) && (is_trusted || !random_.one_in(32))) return;
  mark_circumstances_of_damage(n);
  members_.crash(n);
  const auto [kind, counted_as] = damage_kinds.at(random_.below(is_trusted ? 2 : 6));
  const bool was_intact = !n.m.kept().needs_repair();
  n.m.kept().damage(kind, random_);
  met_.hit(counted_as);
  if (!is_trusted && random_.one_in(4)) {
    n.m.kept().interrupt_replacement(random_);
    met_.hit(mark::replacement_interrupted);
  }
  if (kind != log_damage::bit_flipped && random_.one_in(2)) return;
  members_.boot(n);
  if (kind == log_damage::bit_flipped && was_intact && !n.m.kept().needs_repair())
    rules_.fail("a_flipped_bit_is_found", told(n.m.id()) + " takes its log for intact");
}

void faults::mark_circumstances_of_damage(node& n) {
  const auto* leader = members_.leader();
  if (leader == &n) met_.hit(mark::damage_of_leader);
  if (leader != nullptr && leader->m.core().is_changing_members())
    met_.hit(mark::damage_in_membership_change);
  const auto hit_if_any = [&](mark circumstance, const auto& is_true_of) {
    if (std::ranges::any_of(members_.nodes(), is_true_of)) met_.hit(circumstance);
  };
  hit_if_any(mark::damage_in_election, is_candidate);
  hit_if_any(mark::damage_in_partition,
             [&](const node& other) { return !net_.is_linked(n.m.id(), other.m.id()); });
  hit_if_any(mark::damage_of_second_member,
             [&](const node& other) { return &other != &n && other.m.kept().needs_repair(); });
}

/// Deletes the state of a member that the others do not need, and sometimes also damages its log.
void faults::delete_state() {
  auto& n = any();
  if (!n.m.started() || n.m.is_damaged() || members_.trusts_damaged_logs() ||
      rules_.does_wrong_prevail() || !can_lose(n.m.id()) || has_wrong_state())
    return;
  members_.crash(n);
  n.m.kept().lose_state();
  met_.hit(mark::state_deleted);
  if (random_.one_in(3)) damage_log_of(n);
  members_.boot(n);
}

bool faults::has_wrong_state() {
  return std::ranges::any_of(members_.nodes(), [](const node& n) {
    return n.m.kept().is_condemned() || n.m.kept().state()->is_wrong ||
           (n.m.is_up() && n.m.state().is_wrong);
  });
}

}  // namespace muster::simulation
