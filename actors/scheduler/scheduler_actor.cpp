#include "actors/scheduler/scheduler_actor.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/scheduler/device_placement.hpp"
#include "actors/scheduler/wishes.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/activity.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

namespace muster::scheduler {

namespace {

constexpr auto measured_for = std::chrono::seconds(2);
constexpr auto short_wait = std::chrono::milliseconds(100);  ///< then what was measured last does
constexpr auto long_wait = std::chrono::seconds(2);          ///< of who cannot do without

/// What it brings into the loads of its instances.
load part_of(const profile& p) { return load_of({}, {p.config, p.devices}); }

constexpr auto answer_timeout = std::chrono::seconds(5);
using enum caf::message_priority;

/// Sends a request to the actor, and blocks the calling thread until the reply arrives.
template <class Reply, caf::message_priority Priority, class Message>
result<Reply> ask(const scheduler_handle& actor, Message message,
                  std::chrono::milliseconds timeout) {
  result<Reply> reply = fail(errc::timed_out, "the scheduler did not answer within " +
                                                  std::to_string(timeout.count()) + " ms");
  const storage::awaiting waits("the scheduler");
  const caf::scoped_actor self(actor.home_system(), true);
  self->request<Priority>(actor, timeout, std::move(message))
      .receive([&](Reply& received) { reply = std::move(received); }, [](const caf::error&) {});
  return reply;
}

/// Waits in the calling thread, and not in the actor, for a due measurement of the members' load.
/// @param first_wait the longest wait if no earlier measurement exists
status await_loads(const scheduler_handle& actor, std::chrono::milliseconds wait,
                   std::chrono::milliseconds first_wait) {
  const auto due = ask<measurement, high>(actor, measure_loads{}, choice_time_max);
  if (!due) return due.error();
  if (due->pending.valid()) due->pending.wait_for(due->is_first ? first_wait : wait);
  return ok();
}

}  // namespace

void scheduler::count(const state_view& s, const instance& row) {
  taken_.put(row.head.id, row.head.project, row.name, row.owner,
             load_of(row.head.project, expand(s, row)));
}

void scheduler::count_all() {
  (void)with_.changes->take();  // the view shows them
  const auto view = with_.view();
  taken_ = {};
  profiles_.clear();
  for (const auto& p : view->all<profile>()) profiles_[p.head.id] = part_of(p);
  view->each(table::instance, std::nullopt, [&](const object& o) {
    count(*view, std::get<instance>(o));
    return true;
  });
  are_hosts_old_ = true;
}

void scheduler::follow() {
  const auto changes = with_.changes->take();
  are_hosts_old_ = are_hosts_old_ || changes.are_hosts_others;
  if (changes.size() == 0) return;
  const auto view = with_.view();
  for (const auto& [key, row] : changes.instances)
    if (row)
      count(*view, std::get<instance>(*row));
    else
      taken_.erase(key.id);
  for (const auto& [key, row] : changes.profiles) {
    if (!row) continue;
    const auto& p = std::get<profile>(*row);
    auto now = part_of(p);
    if (std::exchange(profiles_[key.id], now) == now) continue;
    each_user_of_profile(*view, p, [&](const instance& i) { count(*view, i); });
  }
}

measurement scheduler::measure() {
  collect_measurement();
  const auto now = occupancy::clock::now();
  const bool begins = !measuring_.valid() && now - measured_at_ > measured_for;
  if (begins) {
    std::packaged_task measure_all(with_.measure);
    measuring_ = measure_all.get_future();
    measurer_ = storage::start_task("measurement of the members' load", std::move(measure_all));
    measured_at_ = now;
  }
  // Once for each: a member that is slow to tell holds up one choice, not all.
  return begins || measured_.empty() ? measurement{measuring_, measured_.empty()} : measurement{};
}

void scheduler::collect_measurement() {
  if (!measuring_.valid() ||
      measuring_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    return;
  for (const auto& [id, has] : measuring_.get())  // of who was too slow this time, the last does
    measured_.insert_or_assign(id, has);
  measuring_ = {};
  are_hosts_old_ = true;
}

void scheduler::look_at_hosts() {
  collect_measurement();
  auto online = with_.online();
  if (!are_hosts_old_ && online == online_) return;
  online_ = std::move(online);
  taken_.set_hosts(hosts_of(*with_.view(), online_, measured_));
  lists_.clear();
  are_hosts_old_ = false;
}

const fleet& scheduler::show() {
  follow();
  look_at_hosts();
  taken_.settle_old(occupancy::clock::now());
  return taken_.members();
}

placement scheduler::rank(const planned_move& move) {
  auto ranked = rank_move(show(), move);
  ranked.coming = taken_.coming();
  return ranked;
}

placement scheduler::place_with_devices(const placement_wish& what) {
  auto before = std::exchange(reserved_devices_, {});
  std::vector<std::pair<member_id, device_request>> promised;
  for (const auto& one : taken_.coming())
    if (auto entry = before.extract({one.project, one.name})) {
      promised.emplace_back(one.on, entry.mapped());
      reserved_devices_.insert(std::move(entry));
    }
  if (!what.only_look) reserved_devices_[{what.project, what.name}] = what.devices;
  return choose_with_devices(*with_.view(), taken_.members(), what, promised);
}

result<placement> scheduler::choose(const place_next& order) {
  follow();
  const auto& what = order.what;
  if (!order.leader_cannot && !with_.leads()) {
    taken_.settle_all();
    return fail(errc::not_leader, "this member is not the leader");
  }
  if (what.is_given_up) {
    taken_.settle(what.project, what.name);
    return placement{};
  }
  look_at_hosts();
  const auto now = occupancy::clock::now();
  taken_.settle_old(now);
  const auto& members = taken_.members();
  auto placed = !what.devices.devices.empty()
                    ? place_with_devices(what)
                    : muster::scheduler::choose(
                          members, what.bounds, lists_.of(members, what.bounds, what.target),
                          what.only_look ? members.hosts().size() : verdicts_kept);
  if (what.only_look)
    placed.coming = taken_.coming();
  else if (placed.chosen)
    taken_.reserve(what.project, what.name, placed.chosen, what.bounds.takes, now, what.copied_on);
  return placed;
}

string_map scheduler::facts() const {
  return {{"decides", with_.leads() ? "yes" : "no"},
          {"reservations", std::to_string(taken_.coming().size())}};
}

scheduler_handle::behavior_type scheduler_actor(
    scheduler_handle::stateful_pointer<scheduler_state> self, scheduler_settings with) {
  raft::stop_on_exception(self, "scheduler", with.stop);
  self->state.what = std::make_unique<scheduler>(std::move(with));
  return {
      [self](const place_next& m) { return placement_reply{self->state.what->choose(m)}; },
      [self](const rank_next& m) { return placement_reply{self->state.what->rank(m.move)}; },
      [self](const balance_next& m) {
        return balance_reply{plan_shifts(self->state.what->show(), m.request)};
      },
      [self](measure_loads) { return self->state.what->measure(); },
      [self](show_fleet) -> fleet { return self->state.what->show(); },
      [self](look_at_rows) { self->state.what->follow(); },
      [self](const rows_replaced&) { self->state.what->count_all(); },
      [self](const link::inspect& m) { m.answer(self->state.what->facts()); },
  };
}

result<placement> request_placement(const scheduler_handle& of, placement_wish what,
                                    bool leader_cannot) {
  if (!what.is_given_up)
    if (auto loads = await_loads(of, short_wait, what.bounds.by_resources ? long_wait : short_wait);
        !loads)
      return loads.error();
  auto reply =
      ask<placement_reply, normal>(of, place_next{std::move(what), leader_cannot}, choice_time_max);
  return reply ? std::move(reply->decision) : reply.error();
}

result<fleet> request_fleet(const scheduler_handle& of, bool is_urgent) {
  const std::chrono::milliseconds wait = is_urgent ? short_wait : long_wait;
  if (auto loads = await_loads(of, wait, wait); !loads) return loads.error();
  return ask<fleet, high>(of, show_fleet{}, answer_timeout);
}

result<placement> request_ranking(const scheduler_handle& of, planned_move move,
                                  std::chrono::milliseconds timeout) {
  auto reply = ask<placement_reply, high>(of, rank_next{std::move(move)}, timeout);
  return reply ? std::move(reply->decision) : reply.error();
}

result<std::vector<shift>> request_balance(const scheduler_handle& of, balance_request request) {
  if (auto loads = await_loads(of, long_wait, long_wait); !loads) return loads.error();
  auto reply = ask<balance_reply, normal>(of, balance_next{std::move(request)}, answer_timeout);
  if (!reply) return reply.error();
  return std::move(reply->moves);
}

void subscribe(reconcile::subscriptions& to, const scheduler_handle& actor,
               const std::shared_ptr<changed_rows>& pending) {
  const auto on_change = [actor, pending](const row_changes& changes) {
    if (pending->put(changes)) caf::anon_send(actor, look_at_rows{});
  };
  to.add({{}, on_change, [actor] { caf::anon_send(actor, rows_replaced{}); }});
}

}  // namespace muster::scheduler
