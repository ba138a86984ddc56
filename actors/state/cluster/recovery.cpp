#include "actors/state/cluster/maintenance.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/features.hpp"

#include <set>

namespace muster::state {

namespace {

/// Those that may have been given to what this state does not know.
void skip_numbers(transaction& tx) {
  constexpr std::uint64_t most_lost = 1'000'000;
  auto row = tx.only<counters>().value_or(counters{});
  row.next_object += most_lost;
  tx.put(row);
}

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

}  // namespace

/// The containers of members that are dead for certain do not count any more: should one come back,
/// what it reports and runs is of an older generation.
outcome handle(transaction& tx, const requestor& who, const recover_cluster& b) {
  auto row = tx.only<cluster>();
  const auto survivor = tx.row<member>({}, {b.survivor.value});
  if (!row || !survivor) return refuse(errc::refused, "the log belongs to no cluster");
  row->epoch_counter = b.epoch_counter;
  row->epoch_random = b.epoch_random;
  tx.put(*row);
  if (tx.level() >= levels::second) skip_numbers(tx);
  if (auto plan = tx.only<maintenance_plan>(); plan && !plan->has_ended()) {
    plan->state = maintenance_state::cancelled;
    plan->message = "the cluster was recovered";
    (void)store_maintenance_plan(tx, who,
                                 *plan);  // cannot conflict with the record that was just read
  }
  if (supports(tx.level(), feature::problem_records)) mark_left_out(tx, b.survivor);
  std::set<row_key> lost;  // the order of what is put is part of the digest
  for (const auto dead : b.dead)
    for (const auto& key : tx.referrers(by_id(table::member, dead), table::instance))
      lost.insert(key);
  for (const auto& key : lost) {
    auto i = std::get<instance>(*tx.get(key));
    ++i.generation;
    i.wanted = power::stopped;
    i.status = instance_status::error;
    tx.put(i);
  }
  event e;
  e.action = "cluster-recovered";
  e.source = "/1.0/cluster/" + survivor->name;
  e.context = {{"survivor", survivor->name}, {"epoch", std::to_string(b.epoch_counter)}};
  e.who = who;
  tx.emit(std::move(e));
  return done(survivor->head.id);
}

}  // namespace muster::state
