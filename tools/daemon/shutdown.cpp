#include "actors/maintenance/boot_marks.hpp"
#include "actors/maintenance/calls.hpp"
#include "actors/maintenance/last_syncs.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"
#include "tools/daemon.hpp"
#include "tools/log.hpp"
#include "tools/service/host_shutdown.hpp"

#include <caf/scoped_actor.hpp>

#include <csignal>
#include <unistd.h>

/// Stops this member with its instances, alone or as part of the whole cluster.
namespace muster::tools {

/// Stops the instances, and then the daemon. On return, the member has closed its data directory.
status daemon::shut_down() {
  // A second request must not stop the daemon before its instances.
  const storage::resource_lock alone(storage::lock_kind::shutdown, {}, limits::order_time_max);
  MUSTER_TRY(alone);
  record_daemon_stop();
  auto ended = has_ended_instances_.exchange(true) ? ok() : end_instances();
  // The instances are down in any case, so the command has not failed.
  if (const auto recorded = ended ? record_instances_stop() : ok(); !recorded)
    log_error(recorded.error().detail);
  if (!ended) {
    ended = fail(ended.error().code, ended.error().detail +
                                         ". musterd stops nevertheless: power off this server "
                                         "before you start these instances elsewhere");
    log_error(ended.error().detail);
  }
  maintenance::mark_shutdown_finished(with_.data_dir);
  stop_node();
  for (const auto& name : ended ? storage::own_pools(with_.data_dir) : std::vector<std::string>{})
    if (const auto pool = storage::volume_pool_at(paths::pool(with_.data_dir, name)))
      if (const auto closed = pool->driver->close_pool(*pool); !closed)
        log_error("Failed to close the storage pool " + name + ": " + closed.error().detail);
  ::kill(::getpid(), SIGTERM);
  return ended;
}

/// The instances remain recorded as running, so the next start of the daemon starts them.
status daemon::end_instances(const std::set<object_id>* only) {
  // An instance that may still start rules out the record that all instances have stopped.
  if (!has_awaited_starts_.exchange(true) && !maintenance::await_pending_starts(*work_))
    has_tried_stop_record_ = true;
  caf::anon_send_exit(instances_, caf::exit_reason::user_shutdown);
  const caf::scoped_actor waits{system_};
  waits->wait_for(instances_);
  const auto me = node_->acting();
  if (!me) return ok();
  auto left = me->view->referring<instance>(by_id(table::member, me->self));
  std::erase_if(left, [&](const instance& i) { return only && !only->contains(i.head.id); });
  const auto pool_of = [&](const instance& i) {
    return instances::pool_of(with_.data_dir, i.head.id);
  };
  // Stops the instances that are left, except those whose pool hangs.
  const auto end_reachable = [&] {
    const auto hanging = storage::hanging_pools(with_.data_dir);
    std::vector<instances::container> here;
    for (auto& i : std::exchange(left, {}))
      if (hanging.contains(pool_of(i)))
        left.push_back(std::move(i));
      else if (drivers_.processes->pid_of(i.head.id) != 0)
        here.push_back(instances::container_of(*me->view, i, with_.data_dir));
    return end_in_order(drivers_, here);
  };
  MUSTER_TRY(end_reachable());
  if (!left.empty()) MUSTER_TRY(end_reachable());  // a pool may have answered meanwhile
  std::string running;
  for (const auto& i : left)
    if (drivers_.processes->has_processes(i.head.id))
      running += (running.empty() ? "" : "; ") + i.name + ": its storage pool \"" + pool_of(i) +
                 "\" does not answer";
  return running.empty() ? ok() : fail(errc::refused, "instances still run: " + running);
}

status daemon::prepare_cluster_shutdown() {
  if (auto marked = maintenance::mark_shutdown_begun(with_.data_dir); !marked)
    log_error(marked.error().detail);  // a full disk must not prevent the shutdown
  stop_controllers();
  return fence_->stand_down().context(
      "Failed to record the planned stop, so the guard may have killed protected instances");
}

void daemon::record_daemon_stop() {
  if (const auto recorded = fence_->stand_down(); !recorded)
    log_error(
        "Failed to record the planned stop, so this member's protected instances are stopped when "
        "its lease expires: " +
        recorded.error().detail);
}

status daemon::record_instances_stop() {
  const auto me = node_->acting();
  if (!me) return ok();
  const auto own = me->view->referring<instance>(by_id(table::member, me->self));
  const auto runs = [&](const instance& i) {
    return drivers_.processes->has_processes(i.head.id) ||
           (workflows::check_pools_answer(*work_, i) && drivers_.processes->pid_of(i.head.id) != 0);
  };
  const auto matters = [](const instance& i) {
    return !i.holders.empty() || fence::is_fencing_confirmed(i);
  };
  if (std::ranges::none_of(own, matters) || std::ranges::any_of(own, runs) ||
      has_tried_stop_record_.exchange(true))
    return ok();
  const auto unsynced = maintenance::sync_stopped_instances(*work_, own);
  return fence_->record_stopped_instances(unsynced).context(
      "Failed to record that the instances have stopped");
}

/// A member cannot go back to work after `prepare_cluster_shutdown`, so it finishes alone if the
/// coordinator fails.
void daemon::finish_shutdown_without(member_id coordinator) {
  if (is_cluster_stopping_.exchange(true)) return;
  storage::start_task("shutdown of the cluster", [this, coordinator] {
    const auto deadline = node::clock::now() + std::chrono::minutes(25);
    ignore_error(storage::wait_until(deadline, "the coordinator to finish the shutdown",
                                     storage::every(std::chrono::milliseconds(200)),
                                     [&] { return !node_->online().contains(coordinator); }),
                 "this member then shuts down alone");
    if (has_ended_instances_) return;
    log_error(
        "The member that coordinates the shutdown of the cluster is gone; this member shuts down "
        "alone");
    ignore_error(shut_down(), "the shutdown has logged it");
  }).detach();
}

void daemon::add_outage_call_handlers() {
  namespace calls = maintenance::calls;
  auto& to = api_->calls();
  to.on<calls::confirm_suspension>([this](const rpc::incoming&, const auto&) -> status {
    MUSTER_TRY(node_->wait_readable());
    return fence_->check_suspended();
  });
  to.on<calls::prepare_shutdown>([this](const rpc::incoming&, const calls::prepare_shutdown& r) {
    auto prepared = prepare_cluster_shutdown();
    finish_shutdown_without(r.coordinator);
    return prepared;
  });
  to.on<calls::stop_instances>(
      [this](const rpc::incoming&, const calls::stop_instances& r) -> status {
        const std::set only(r.ids.begin(), r.ids.end());
        MUSTER_TRY(end_instances(&only));
        return record_instances_stop();  // the quorum and the replica members are gone later
      });
  to.on<calls::finish_shutdown>([this](const rpc::incoming&, const auto&) { return shut_down(); });
}

}  // namespace muster::tools
