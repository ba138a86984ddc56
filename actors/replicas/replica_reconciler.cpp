#include "actors/replicas/replica_reconciler.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/reconcile/workers.hpp"
#include "actors/replicas/kept_files.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "schemas/attached_volumes.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

namespace muster::replicas {

namespace {

using namespace std::chrono_literals;
using replicas_pointer = replicas_handle::stateful_pointer<replicas_state>;
using replica_settings_pointer = std::shared_ptr<const replica_settings>;
constexpr auto sync_poll_interval = 500ms;
constexpr std::chrono::milliseconds maintenance_interval = 20s;

void start_due_syncs(replicas_pointer self, const replica_settings_pointer& with) {
  for (const auto& stream : self->state.schedule.start_due(with->streams(), with->now()))
    reconcile::run_worker(self, with->begin_work, [with, stream] {
      with->sync(stream);
      return sync_ended{stream.instance.id, stream.to};
    });
}

void maintain_if_due(replicas_pointer self, const replica_settings_pointer& with) {
  auto& state = self->state;
  if (state.is_maintaining || with->now() < state.next_maintenance) return;
  state.next_maintenance = with->now() + maintenance_interval;
  state.is_maintaining = true;
  reconcile::run_worker(self, with->begin_work, [with] {
    with->maintain();
    return maintenance_ended{};
  });
}

/// Appends one `sync_stream` for each member that holds a replica of the instance. The stream's
/// `trigger` changes when that member goes online or offline, and when a change of the instance
/// makes the replica unusable.
void add_sync_streams(const context& ctx, const state_view& s, const instance& i,
                      const std::set<member_id>& online, std::vector<sync_stream>& all) {
  constexpr unsigned lasting_failure = 100;
  const auto interval = effective_interval(ctx, s, i);
  const auto volumes = volumes_of(s, i);
  auto files = std::to_string(i.generation) + " " + i.tree + " " + i.image_fingerprint +
               (i.status == instance_status::creating ? " creating" : "");
  for (const auto& v : volumes) files += " " + v.row.uuid + (v.is_shared ? " shared" : "");
  const bool is_blocked = !ctx.replicas().sync_obstacle(i.head.id).empty();
  auto standings = ctx.replicas().find(i.head.id);
  for (const auto id : i.holders) {
    const auto& there = standings[id];
    const bool is_seeded = std::find(i.seeded.begin(), i.seeded.end(), id) != i.seeded.end();
    const bool is_usable = is_seeded && there.as_of && there.has_image &&
                           std::all_of(volumes.begin(), volumes.end(), [&](const auto& v) {
                             return there.volumes.contains(v.row.uuid);
                           });
    const bool is_online = online.contains(id);
    const auto failures = is_blocked || !is_online ? lasting_failure : there.failures;
    all.push_back({key_of(i), id, files + (is_online ? "" : " offline"),
                   sync_delay(interval, is_usable, failures), !is_seeded});
  }
}

}  // namespace

replicas_handle::behavior_type replica_reconciler(replicas_pointer self, replica_settings with) {
  raft::stop_on_exception(self, "replicas", with.stop);
  const auto all = std::make_shared<const replica_settings>(std::move(with));
  self->send(self, check_replicas{});
  return {[=](check_replicas) {
            start_due_syncs(self, all);
            maintain_if_due(self, all);
            self->delayed_send(self, sync_poll_interval, check_replicas{});
          },
          [=](const sync_ended& m) {
            self->state.schedule.ended(m.of, m.to);
            start_due_syncs(self, all);
          },
          [=](maintenance_ended) { self->state.is_maintaining = false; }};
}

replica_settings make_replica_settings(const context& ctx, const reconcile::change_counter& changes,
                                       std::function<void()> finish_moves, raft::stop_member stop) {
  replica_settings with;
  with.streams = [&ctx, changes, read_at = std::uint64_t{0},
                  replicated = std::vector<row_key>{}]() mutable {
    const auto count = changes->load();
    std::vector<sync_stream> all;
    const auto me = ctx.server().acting();
    if (!me) return all;
    const auto online = ctx.online();
    if (std::exchange(read_at, count) != count) {
      replicated.clear();
      for (const auto& i : me->view->referring<instance>(by_id(table::member, me->self)))
        if (!i.holders.empty()) replicated.push_back(key_of(i));
    }
    for (const auto& key : replicated)
      if (const auto i = me->view->row<instance>(key.project, key.id); i && i->owner == me->self)
        add_sync_streams(ctx, *me->view, *i, online, all);
    return all;
  };
  with.sync = [&ctx](const sync_stream& one) { run_scheduled_sync(ctx, one.instance, one.to); };
  with.maintain = [&ctx, finish_moves = std::move(finish_moves),
                   warned_at = std::make_shared<std::optional<clock::time_point>>()] {
    guard_kept_files(ctx, *warned_at);
    finish_moves();
    maintain_replicas(ctx);
  };
  with.stop = std::move(stop);
  return with;
}

reconcile::change_counter subscribe_replicas(reconcile::subscriptions& to) {
  return to.count_changes({table::instance});
}

}  // namespace muster::replicas
