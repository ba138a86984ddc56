#include "actors/replicas/replica_reconciler.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/reconcile/workers.hpp"
#include "actors/replicas/idle_instances.hpp"
#include "actors/replicas/kept_files.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "actors/replicas/stream_list.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

namespace muster::replicas {

namespace {

using namespace std::chrono_literals;
using replicas_pointer = replicas_handle::stateful_pointer<replicas_state>;
using replica_settings_pointer = std::shared_ptr<const replica_settings>;
constexpr auto sync_poll_interval = 500ms;
constexpr auto shortest_wait = 50ms;
constexpr std::chrono::milliseconds maintenance_interval = 20s;

/// Returns the time until more work is due.
clock::duration start_due_syncs(replicas_pointer self, const replica_settings_pointer& with,
                                const reconcile::workers& workers) {
  auto& schedule = self->state.schedule;
  const auto& all = with->streams();
  const auto now = with->now();
  for (const auto& stream : schedule.start_due(all, now))
    workers.request("sync of instance " + std::to_string(stream.instance.id.value) + " to member " +
                        std::to_string(stream.to.value),
                    sync_ended{stream.instance.id, stream.to}, [with, stream] {
                      with->sync(stream);
                      return sync_ended{stream.instance.id, stream.to};
                    });
  for (auto& group : schedule.start_checks(all, now)) {
    const idle_check_ended ended{group.front().to, group.front().idle_pool};
    workers.request("check of idle instances", ended, [with, ended, idle = std::move(group)] {
      with->check_idle(idle);
      return idle_check_ended(ended);
    });
  }
  return schedule.next_due(all, now) - now;
}

void maintain_if_due(replicas_pointer self, const replica_settings_pointer& with,
                     const reconcile::workers& workers) {
  auto& state = self->state;
  if (state.is_maintaining || with->now() < state.next_maintenance) return;
  state.next_maintenance = with->now() + maintenance_interval;
  state.is_maintaining = true;
  workers.request("maintenance", maintenance_ended{}, [with] {
    with->maintain();
    return maintenance_ended{};
  });
}

}  // namespace

replicas_handle::behavior_type replica_reconciler(replicas_pointer self, replica_settings with) {
  raft::stop_on_exception(self, "replicas", with.stop);
  const auto all = std::make_shared<const replica_settings>(std::move(with));
  const reconcile::workers workers(self, "replicas", reconcile::workers::one_for_each_object,
                                   all->begin_work);
  self->send(self, check_replicas{});
  return {[=](check_replicas) {
            const auto wait =
                std::chrono::ceil<std::chrono::milliseconds>(start_due_syncs(self, all, workers));
            maintain_if_due(self, all, workers);
            self->delayed_send(self, std::clamp(wait, shortest_wait, sync_poll_interval),
                               check_replicas{});
          },
          [=](const sync_ended& m) {
            self->state.schedule.ended(m.of, m.to);
            start_due_syncs(self, all, workers);
          },
          [=](const idle_check_ended& m) {
            self->state.schedule.check_ended(m.to, m.pool);
            start_due_syncs(self, all, workers);
          },
          [=](maintenance_ended) { self->state.is_maintaining = false; }};
}

replica_settings make_replica_settings(const context& ctx, const reconcile::change_counter& changes,
                                       std::function<void()> finish_moves, raft::stop_member stop) {
  replica_settings with;
  with.streams =
      std::bind_front(&stream_list::current, std::make_shared<stream_list>(ctx, changes));
  with.check_idle = [&ctx](const std::vector<sync_stream>& all) { check_idle_instances(ctx, all); };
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
  return to.count_changes(
      {table::instance, table::volume, table::profile, table::project, table::storage_pool});
}

}  // namespace muster::replicas
