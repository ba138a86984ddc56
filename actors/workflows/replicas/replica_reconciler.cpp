#include "actors/workflows/replicas/replica_reconciler.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/workflows/periodic.hpp"
#include "actors/workflows/replicas/kept_files.hpp"
#include "actors/workflows/replicas/outgoing_syncs.hpp"
#include "actors/workflows/replicas/replica_tracker.hpp"
#include "actors/workflows/replicas/stored_replicas.hpp"
#include "actors/workflows/replicas/sync_moves.hpp"
#include "schemas/attached_volumes.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
using replicas_pointer = replicas_handle::stateful_pointer<replicas_state>;
using replica_settings_pointer = std::shared_ptr<const replica_settings>;
constexpr auto sync_poll_interval = 500ms;
constexpr std::chrono::milliseconds maintenance_interval = 20s;

void start_in_background(replicas_pointer self, const replica_settings_pointer& with,
                         std::function<void()> work) {
  if (with->begin_work) return with->begin_work(std::move(work));
  self->spawn<caf::detached>([](const std::function<void()>& what) { what(); }, std::move(work));
}

void start_due_syncs(replicas_pointer self, const replica_settings_pointer& with) {
  for (const auto& stream : self->state.schedule.start_due(with->streams(), with->now()))
    start_in_background(self, with, [with, stream, boss = replicas_handle(self)] {
      with->sync(stream);
      caf::anon_send(boss, sync_ended{stream.instance.id, stream.to});
    });
}

void maintain_if_due(replicas_pointer self, const replica_settings_pointer& with) {
  auto& state = self->state;
  if (state.is_maintaining || with->now() < state.next_maintenance) return;
  state.next_maintenance = with->now() + maintenance_interval;
  state.is_maintaining = true;
  start_in_background(self, with, [with, boss = replicas_handle(self)] {
    with->maintain();
    caf::anon_send(boss, maintenance_ended{});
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

replica_settings make_replica_settings(const context& ctx, raft::stop_member stop) {
  replica_settings with;
  with.streams = [&ctx] {
    std::vector<sync_stream> all;
    const auto me = ctx.server().acting();
    if (!me) return all;
    const auto online = ctx.online();
    for (const auto& i : me->view->referring<instance>(by_id(table::member, me->self)))
      if (!i.holders.empty()) add_sync_streams(ctx, *me->view, i, online, all);
    return all;
  };
  with.sync = [&ctx](const sync_stream& one) { run_scheduled_sync(ctx, one.instance, one.to); };
  with.maintain = [&ctx, warned_at = std::make_shared<std::optional<clock::time_point>>()] {
    guard_kept_files(ctx, *warned_at);
    finish_interrupted_moves(ctx);
    maintain_replicas(ctx);
  };
  with.stop = std::move(stop);
  return with;
}

}  // namespace muster::workflows
