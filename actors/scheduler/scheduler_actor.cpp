#include "actors/scheduler/scheduler_actor.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/reconcile/request.hpp"
#include "actors/scheduler/device_placement.hpp"
#include "actors/scheduler/wishes.hpp"
#include "schemas/projects.hpp"

#include <caf/send.hpp>

namespace muster::scheduler {

namespace {

constexpr auto measured_for = std::chrono::seconds(2);
constexpr auto short_wait = std::chrono::milliseconds(100);  ///< then what was measured last does
constexpr auto long_wait = std::chrono::seconds(2);          ///< of who cannot do without

/// What it brings into the loads of its instances.
load part_of(const profile& p) { return load_of({}, {p.config, p.devices}); }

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

void scheduler::measure(std::chrono::milliseconds waits) {
  const auto now = occupancy::clock::now();
  const bool begins = !measuring_.valid() && now - measured_at_ > measured_for;
  if (begins) measuring_ = std::async(std::launch::async, with_.measure);
  // Once for each: a member that is slow to tell holds up one choice, not all.
  const auto patience = begins || measured_.empty() ? waits : std::chrono::milliseconds(0);
  if (!measuring_.valid() || measuring_.wait_for(patience) != std::future_status::ready) return;
  for (auto& [id, has] : measuring_.get())  // of who was too slow this time, the last does
    measured_.insert_or_assign(id, std::move(has));
  measured_at_ = now;
  are_hosts_old_ = true;
}

void scheduler::look_at_hosts() {
  auto online = with_.online();
  if (!are_hosts_old_ && online == online_) return;
  online_ = std::move(online);
  taken_.set_hosts(hosts_of(*with_.view(), online_, measured_));
  lists_.clear();
  are_hosts_old_ = false;
}

fleet scheduler::show(bool is_urgent) {
  follow();
  measure(is_urgent ? short_wait : long_wait);
  look_at_hosts();
  return taken_.members();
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
  measure(what.bounds.by_resources && measured_.empty() ? long_wait : short_wait);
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
    taken_.reserve(what.project, what.name, placed.chosen, what.bounds.takes, now);
  return placed;
}

scheduler_handle::behavior_type scheduler_actor(
    scheduler_handle::stateful_pointer<scheduler_state> self, scheduler_settings with) {
  raft::stop_on_exception(self, "scheduler", with.stop);
  self->state.what = std::make_unique<scheduler>(std::move(with));
  return {
      [self](const place_next& m) { return placement_reply{self->state.what->choose(m)}; },
      [self](const show_fleet& m) { return self->state.what->show(m.is_urgent); },
      [self](look_at_rows) { self->state.what->follow(); },
      [self](const rows_replaced&) { self->state.what->count_all(); },
  };
}

result<placement> request_placement(const scheduler_handle& of, placement_wish what,
                                    bool leader_cannot) {
  auto reply = reconcile::request<placement_reply>(of, place_next{std::move(what), leader_cannot},
                                                   choice_time_max);
  if (!reply) return fail(errc::timed_out, "the scheduler did not answer");
  return std::move(reply->decision);
}

result<fleet> request_fleet(const scheduler_handle& of, bool is_urgent) {
  auto reply = reconcile::request<fleet>(of, show_fleet{is_urgent}, std::chrono::seconds(5));
  if (!reply) return fail(errc::timed_out, "The scheduler did not answer within 5 s");
  return *std::move(reply);
}

void subscribe(reconcile::subscriptions& to, const scheduler_handle& actor,
               const std::shared_ptr<changed_rows>& pending) {
  const auto on_change = [actor, pending](const row_changes& changes) {
    if (pending->put(changes)) caf::anon_send(actor, look_at_rows{});
  };
  to.add({{}, on_change, [actor] { caf::anon_send(actor, rows_replaced{}); }});
}

}  // namespace muster::scheduler
