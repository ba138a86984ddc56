#include "actors/state/cluster/recovery.hpp"

#include "actors/state/cluster/maintenance.hpp"
#include "actors/state/cluster/pending_failovers.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/lifecycle.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"

#include <set>

namespace muster::state {

namespace {

/// No other server can return: each has to be reset, and to join again as a new member.
void mark_left_out(transaction& tx, member_id survivor) {
  for (const auto& m : tx.all<member>()) {
    if (m.id() == survivor) continue;
    auto standing = tx.row<member_standing>({}, m.head.id).value_or(member_standing{});
    standing.head.id = m.head.id;
    standing.is_left_out = true;
    tx.put(standing);
  }
}

/// All other members are offline at once. The protected instances of a dead member fail over when
/// its lease has ended, and its other instances wait for an operator.
void declare_offline(transaction& tx, const requestor& who, const recover_cluster& b) {
  note_health offline;
  for (const auto& m : tx.all<member>())
    if (m.id() != b.survivor) offline.changes.push_back({m.id(), true, tx.stamp_ms()});
  (void)handle(tx, who, offline);  // refuses nothing
  for (const auto id : b.dead) {
    const auto m = tx.row<member>({}, {id.value});
    auto standing = tx.row<member_standing>({}, {id.value});
    if (!m || !standing || id == b.survivor) continue;
    begin_pending_failovers(tx, *m, false);
    standing->is_dead = true;
    tx.put(*standing);
    for (auto& i : tx.referring<instance>(by_id(table::member, id))) {
      if (fence::may_be_healed(tx, i) && intent_of(i) != power::stopped) continue;
      i.wanted = i.resume = power::stopped;
      i.status = instance_status::error;
      tx.put(i);
    }
  }
}

/// The rule below level 12: should a dead member come back, what it runs is of an older generation.
void outdate_instances(transaction& tx, const std::vector<member_id>& dead) {
  std::set<row_key> lost;  // the order of what is put is part of the digest
  for (const auto id : dead)
    for (const auto& key : tx.referrers(by_id(table::member, id), table::instance))
      lost.insert(key);
  for (const auto& key : lost) {
    auto i = std::get<instance>(*tx.get(key));
    ++i.generation;
    i.wanted = power::stopped;
    i.status = instance_status::error;
    tx.put(i);
  }
}

}  // namespace

void skip_object_ids(transaction& tx) {
  constexpr std::uint64_t most_lost = 1'000'000;
  auto row = tx.only<counters>().value_or(counters{});
  row.next_object += most_lost;
  tx.put(row);
}

outcome handle(transaction& tx, const requestor& who, const recover_cluster& b) {
  auto row = tx.only<cluster>();
  const auto survivor = tx.row<member>({}, {b.survivor.value});
  if (!row || !survivor) return refuse(errc::refused, "the log belongs to no cluster");
  row->epoch_counter = b.epoch_counter;
  row->epoch_random = b.epoch_random;
  tx.put(*row);
  if (tx.level() >= levels::second) skip_object_ids(tx);
  if (auto plan = tx.only<maintenance_plan>(); plan && !plan->has_ended()) {
    plan->state = maintenance_state::cancelled;
    plan->message = "the cluster was recovered";
    (void)store_maintenance_plan(tx, who,
                                 *plan);  // cannot conflict with the record that was just read
  }
  if (supports(tx.level(), feature::problem_records)) mark_left_out(tx, b.survivor);
  if (supports(tx.level(), feature::surviving_disks))
    declare_offline(tx, who, b);
  else
    outdate_instances(tx, b.dead);
  event e;
  e.action = "cluster-recovered";
  e.source = "/1.0/cluster/" + survivor->name;
  e.context = {{"survivor", survivor->name}, {"epoch", std::to_string(b.epoch_counter)}};
  e.who = who;
  tx.emit(std::move(e));
  return done(survivor->head.id);
}

}  // namespace muster::state
