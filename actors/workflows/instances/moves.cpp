#include "actors/workflows/instances/moves.hpp"

#include "actors/instances/instances_actor.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/state/device_pool.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/failover/verdict.hpp"
#include "actors/workflows/instances/live_moves.hpp"
#include "actors/workflows/instances/log_handover.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/instances/shared_moves.hpp"
#include "actors/workflows/instances/sync_moves.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/revisions/exclusive_resources.hpp"
#include "actors/workflows/volumes/backup_handover.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/witnesses.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/waits.hpp"

#include <set>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Checks that each custom volume of the instance either exists on the target member or can move
/// there.
/// @param go_along whether volumes may move with the instance: see `check_volumes_movable`
status check_volumes_on(const state_view& s, const instance& i, const member& to, bool go_along) {
  const auto devices = expand(s, i).devices;
  const auto root_pool = root_pool_of(devices);
  const bool is_live = go_along && i.wanted == power::running && wants_live_move(s, i);
  const bool is_replica = go_along && holds_application_data(s, i);
  const auto own = volumes_of(s, i);
  auto there = i;
  there.owner = to.id();
  // The volumes that the instance would use on the target, which are found by name. `is_shared`
  // means that another instance on the target uses the volume.
  const auto others = volumes_of(s, there);
  go_along = go_along && (is_live || pool_sync_obstacle(s, root_pool).empty()) &&
             supports(s, feature::volumes_move_with_instance);
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    const auto pool = value_in(device, "pool");
    if (source.empty() || pool.empty() || is_concurrent_pool(s, pool)) continue;
    const auto in = [&](const std::vector<attached_volume>& some) {
      return std::find_if(some.begin(), some.end(), [&](const attached_volume& v) {
        return v.row.name == volume_in(source) && v.pool == pool;
      });
    };
    const auto at = in(own);
    if (const auto same_name = in(others); same_name != others.end()) {
      const bool is_its_alone = at != own.end() && !at->is_shared;
      std::string conflict;
      if (is_its_alone && same_name->is_shared)
        conflict = "belongs to another instance";
      else if (is_dependent_disk(device))
        conflict = "is not the instance's dependent volume";
      else if (instance_owning(s, same_name->row))
        conflict = "depends on another instance";
      else if (at != own.end() && at->row.content != same_name->row.content)
        conflict = "has another content type";
      else if (is_its_alone && is_replica && !units::is_true(value_in(device, "readonly")))
        conflict = "does not hold this replica's data";
      if (conflict.empty()) continue;
      return fail(errc::bad_request, "Storage volume \"" + source + "\" on \"" + to.name + "\" " +
                                         conflict + ": rename one of the two");
    }
    const auto why =
        at == own.end() ? std::string{} : volume_move_obstacle(*at, is_live ? at->pool : root_pool);
    if (go_along && at != own.end() && why.empty()) continue;
    return fail(errc::bad_request, "Storage volume \"" + source + "\" of the device \"" + name +
                                       "\" is not on \"" + to.name + "\": detach it first" +
                                       (why.empty() ? "" : ". The volume cannot be moved: " + why));
  }
  return ok();
}

/// Returns a function that asks the member `to` whether it still has the instance's uploaded files.
std::function<status()> arrival_check(const context& ctx, const caller& by, const instance& i,
                                      const member& to) {
  return [&ctx, by, to, of = rpc::ref_of(i)] {
    return ctx.peers().call(by, to, calls::check_arrival{of});
  };
}

std::shared_ptr<rpc::upload> begin_transfer(const context& ctx, const caller& by,
                                            const outgoing_transfer& d, instances::layout how,
                                            const rpc::upload_options& options) {
  if (d.refresh)
    return ctx.peers().begin_upload(
        by, d.to, calls::receive_refresh{*d.refresh, how, !d.list.empty()}, options);
  return ctx.peers().begin_upload(
      by, d.to, calls::receive_instance{rpc::ref_of(d.of), d.of.image_fingerprint, how}, options);
}

}  // namespace

status ensure_running(const context& ctx, const caller& by, const instance& i) {
  const auto before = move_state_of(
      ctx.server().local_view()->row<instance>(i.head.project, i.head.id).value_or(i));
  const auto step = next_move_step(before, move_event::start_requested);
  auto started = ctx.order(by, key_of(i), instances::orders::start{move_state_of(i).is_marked()});
  const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  const bool is_so = now && now->owner == ctx.server().self() && now->wanted != power::stopped &&
                     ctx.drivers().processes->pid_of(i.head.id) != 0;
  if (!is_so) return started;
  return step.action == move_action::start_frozen
             ? ctx.order(by, key_of(i), instances::orders::freeze{})
             : ok();
}

status check_arrived_files(const context& ctx, const instance& i) {
  const auto place = instances::container_directory(ctx.server().data_dir(), i.head.id);
  return ::access((place + "/" + instances::arrived_name).c_str(), F_OK) == 0
             ? ok()
             : status(fail(errc::conflict,
                           "The transferred files of the instance were discarded before the move "
                           "finished: try again"));
}

status complete_arrival(const context& ctx, const caller& by, const instance& i, bool start) {
  fault_point("arrival.before_create");
  auto done = i.status == instance_status::creating
                  ? ctx.order(by, key_of(i), instances::orders::create{})
                  : ok();
  if (done) store_fetched_log(ctx, i);
  return done && start ? ensure_running(ctx, by, i) : done;
}

namespace {

/// Asks the new owner `to` to run `complete_arrival`. If the request fails, that member completes
/// the move by itself.
status complete_arrival_on(const context& ctx, const caller& by, const instance& i,
                           const member& to, bool start) {
  const bool is_resumption = move_state_of(i).is_marked();
  return ctx.peers().call(by, to, calls::complete_arrival{rpc::ref_of(i), start, is_resumption});
}

}  // namespace

status check_move(const state_view& s, const instance& i, const member& to, bool with_volumes) {
  const auto now = s.row<member>({}, {to.id().value});
  if (to.is_witness) return witness_refusal(to.name);
  if (!now || !may_receive(*now))
    return fail(errc::unavailable, "Cluster member \"" + to.name + "\" is evacuated");
  if (to.id() == i.owner)
    return fail(errc::bad_request, "Requested target server is the same as current server");
  MUSTER_TRY(scheduler::check_architecture(i, *now));
  if (awaits_promotion(i)) return needs_promotion(i);
  MUSTER_TRY(check_nothing_held(s, i));
  if (!supports(s, feature::movable_backups) && !s.all<backup>(within(i)).empty())
    return fail(errc::bad_request, "Instances with backups cannot be moved");
  MUSTER_TRY(check_pool_on(s, i, to.id()));
  if (const auto why = state::device_obstacle(s, i, to.id(), state::device_usage::starting);
      !why.empty() && intent_of(i) != power::stopped)
    return fail(errc::bad_request, "Cannot move \"" + i.name + "\" to \"" + to.name + "\": " + why);
  if (with_volumes && has_shared_root(s, i))
    if (const auto why = failover::shared_target_obstacle(s, i, *now); !why.empty())
      return fail(errc::bad_request,
                  "Cannot move \"" + i.name + "\" to \"" + to.name + "\": " + why);
  MUSTER_TRY(check_volumes_on(s, i, to, with_volumes));
  if (const auto why = volume_swap_obstacle(s, i, to.id()); !why.empty())
    return fail(errc::bad_request, "Cannot move \"" + i.name + "\" to \"" + to.name + "\": " + why);
  return ok();
}

status check_keeps_disks(const state_view& s, const instance& i, const member& to) {
  if (!is_machine(i)) return ok();
  const auto devices = expand(s, i).devices;
  for (const auto& v : volumes_of(s, i)) {
    const bool is_written = std::ranges::any_of(devices, [&](const auto& device) {
      return value_in(device.second, "pool") == v.pool &&
             value_in(device.second, "source") == v.row.name &&
             !units::is_true(value_in(device.second, "readonly"));
    });
    if (is_written && v.row.content == "block" && has_volume_with_same_name(s, v.row, to.id()))
      return fail(errc::bad_request, "Cluster member \"" + to.name +
                                         "\" has another storage volume \"" + v.row.name +
                                         "\": rename or delete that one");
  }
  return ok();
}

status send_instance_directories(const context& ctx, const caller& by, const outgoing_transfer& d) {
  const auto now = ctx.server().local_view();
  const auto box = instances::container_of(*now, d.of, ctx.server().data_dir());
  const auto who =
      instances::load_container_identity(instances::container_directory(box.data_dir, box.id));
  MUSTER_TRY(who);
  const bool is_overlay = who->how == instances::layout::overlay;
  if (is_overlay) MUSTER_TRY(replicas::ensure_image_on_target(ctx, by, d.becomes, d.to, box));
  const auto post =
      begin_transfer(ctx, by, d, who->how, {instances::pool_of(box.data_dir, box.id)});
  auto transfer = std::make_shared<const instances::transfer_request>(
      instances::transfer_request{d.of,
                                  d.own_tree,
                                  d.with_snapshots,
                                  d.owner,
                                  [post](std::string_view part) { return post->write(part); },
                                  arrival_check(ctx, by, d.of, d.to),
                                  {},
                                  d.list});
  return ctx.order(by, key_of(d.of), instances::orders::send{std::move(transfer)});
}

namespace {

status send_files(const context& ctx, const caller& by, const instance& i, const member& to) {
  const bool by_sync = moves_by_sync(ctx, i, to);
  auto sent = by_sync ? send_final_sync(ctx, by, i, to, arrival_check(ctx, by, i, to)) : ok();
  // Send the files as a tarball if the move does not use replica syncs, or if the final sync was
  // refused. A tarball can carry files that a sync cannot, such as very deep directories.
  if (!by_sync || (!sent && sent.error().code == errc::refused && !moves_volumes(ctx, i, to)))
    sent = send_instance_directories(ctx, by, {i, i, to, {}, "", true, to.id()});
  return sent;
}

/// Waits briefly until the instances actor has removed the former files of the instance's volumes.
/// If a user deleted a volume before that, the volume would count as lost, and its files would
/// stay.
void await_volume_release(const context& ctx, const instance& moved) {
  using namespace std::chrono_literals;
  const auto s = ctx.server().local_view();
  std::set<std::string> uuids;
  for (const auto& v : volumes_of(*s, moved)) {
    uuids.insert(v.row.uuid);
    for (const auto& one : s->all<volume_snapshot>(project_id{v.row.head.id.value}))
      uuids.insert(one.uuid);
  }
  const auto is_own = [&](const volumes::moved& one) { return uuids.contains(one.uuid); };
  const auto deadline = std::chrono::steady_clock::now() + 3s;
  const auto are_released = [&] {
    return uuids.empty() ||
           std::ranges::none_of(volumes::moved_away(ctx.server().data_dir()), is_own);
  };
  ignore_error(storage::wait_until(deadline, "the release of the moved volumes",
                                   storage::every(10ms), are_released),
               "the periodic maintenance releases them");
}

/// Removes the local files of an instance that has moved.
void remove_moved_files(const context& ctx, const caller& by, const instance& i) {
  auto row = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  if (!row || row->owner == i.owner) return;
  ignore_error(ctx.order(by, key_of(i), instances::orders::leave{*row}),
               "a later reconciliation removes the files");
  await_volume_release(ctx, *row);
}

}  // namespace

status move_stopped_instance(const context& ctx, const caller& by, const instance& i,
                             const member& to, bool start) {
  // The move is retried if the instance changes during the transfer (errc::changed), because
  // earlier requests may still be changing its files.
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    const auto s = ctx.server().local_view();
    const auto now = s->row<instance>(i.head.project, i.head.id);
    if (!now) return fail(errc::not_found, "Instance not found");
    MUSTER_TRY(check_move(*s, *now, to, true));
    MUSTER_TRY(check_volumes_movable(ctx, *now, to));

    std::vector<object_id> disks{i.head.id};
    for (const auto& v : volumes_of(*s, *now)) disks.push_back(v.row.head.id);
    const auto unwritten = ctx.drivers().nbd_writers->exclude(disks);
    MUSTER_TRY(unwritten);
    offer_log(ctx, by, *now, to);
    auto sent = has_shared_root(*s, *now) ? hand_over_shared(ctx, by, *now, to)
                                          : send_files(ctx, by, *now, to);
    if (!sent && sent.error().code == errc::changed && attempt < attempts_max) continue;
    MUSTER_TRY(sent);
    // If a user stops the instance during the transfer, that stop removes the stop mark.
    const auto moved = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
    const bool is_cancelled =
        move_state_of(i).is_marked() && moved && !move_state_of(*moved).is_marked();
    const bool starts = start && !is_cancelled;
    MUSTER_TRY(complete_arrival_on(ctx, by, *now, to, starts));
    remove_moved_files(ctx, by, *now);
    // If the volumes' backups cannot be sent to the new owner, the move is still complete. The
    // periodic task that `make_backup_cleaner` returns sends them later.
    if (const auto passed = volumes_of(*s, *now).empty() ? ok() : hand_over_volume_backups(ctx);
        !passed)
      ctx.log("warning", passed.error().detail);
    return ok();
  }
}

status edit_config(const context& ctx, const caller& by, const row_key& key,
                   const string_map& changes) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    const auto state = ctx.server().read(node::freshness::strict);
    MUSTER_TRY(state);
    auto now = state->state->row<instance>(key.project, key.id);
    if (!now) return fail(errc::not_found, "Instance not found");
    auto config = now->config;
    for (const auto& [name, value] : changes) now->config[name] = value;
    std::erase_if(now->config, [](const auto& item) { return item.second.empty(); });
    if (now->config == config) return ok();
    const auto expected = now->head.modified;
    auto kept = ctx.submit(by, replace_object{*std::move(now), expected});
    if (kept) return ok();
    if (kept.error().code != errc::changed || attempt == attempts_max) return kept.error();
  }
}

namespace {

/// Shuts the instance down within `boot.host_shutdown_timeout`, or else stops it by force.
status shut_down_or_kill(const context& ctx, const caller& by, const instance& i, bool force,
                         bool is_temporary) {
  const auto timeout_s =
      instances::shutdown_patience_s(expand(*ctx.server().local_view(), i).config);
  const auto stop = [&](bool by_force) {
    return ctx.order(by, key_of(i),
                     instances::orders::stop{by_force, timeout_s, true, is_temporary});
  };
  auto stopped = stop(force);
  return stopped || force ? stopped : stop(true);
}

}  // namespace

status stop_with_memory(const context& ctx, const caller& by, const instance& i) {
  const auto step = next_move_step(i, move_event::evacuated_with_memory);
  MUSTER_TRY(edit_config(ctx, by, key_of(i), config_changes(step)));
  return ctx.order(by, key_of(i),
                   instances::orders::stop{.keeps_record = true, .is_stateful = true});
}

status stop_for_move(const context& ctx, const caller& by, const instance& i, bool force) {
  const auto step = next_move_step(i, move_event::evacuated_in_place);
  // An instance that is not meant to run may still be running, if an earlier stop was interrupted.
  if (step.action != move_action::stop && ctx.drivers().processes->pid_of(i.head.id) == 0)
    return ok();
  if (step.mark) MUSTER_TRY(edit_config(ctx, by, key_of(i), config_changes(step)));
  return shut_down_or_kill(ctx, by, i, force, false);
}

namespace {

/// Returns the instance's current record, or the error that keeps the instance from moving to `to`.
result<instance> movable_record(const context& ctx, const instance& asked, const member& to,
                                bool is_live) {
  const auto s = ctx.server().local_view();
  const auto now = s->row<instance>(asked.head.project, asked.head.id);
  if (!now) return fail(errc::not_found, "Instance not found");
  if (now->owner != ctx.server().self())
    return fail(errc::changed, "The instance was moved to another member during the operation");
  auto in_transit = *now;
  if (!is_live) in_transit.wanted = power::stopped;
  MUSTER_TRY(check_move(*s, in_transit, to, true));
  if (!is_live) MUSTER_TRY(check_volumes_movable(ctx, *now, to));
  return *now;
}

/// Checks that the host of `to` works, and has the ports, interfaces and paths that the running
/// instance needs. A member with the same IP address is not asked, because the instance itself
/// still occupies its ports there.
status check_target_host(const context& ctx, const instance& i, const member& to) {
  using enum failover::obstacle_kind;
  const auto s = ctx.server().local_view();
  const auto from = s->row<member>({}, {i.owner.value}).value_or(member{});
  const auto all =
      state::host_part(from.address) == state::host_part(to.address)
          ? failover::record_obstacles(*s, i, to)
          : failover::start_obstacles(*s, i, to, failover::ask_about_starts(ctx, *s, {i}, to));
  const auto why = failover::first_text(all, {host_defect, host});
  if (why.empty()) return ok();
  return fail(errc::bad_request, "Cannot move the running instance \"" + i.name + "\" to \"" +
                                     to.name + "\": " + why +
                                     ". Change the device, or stop the instance before the move");
}

/// Resolves earlier warnings that a move has restarted the VM. If `reason` is not empty, raises
/// such a warning for the new owner `to`, saying why the VM was restarted instead of moved live.
void record_restart(const context& ctx, const caller& by, const instance& i, const member& to,
                    const std::string& reason) {
  for (const auto& m : ctx.server().local_view()->all<member>())
    if (state::is_raised(*ctx.server().local_view(), warning_type::vm_restarted_by_move, m.id(),
                         key_of(i)))
      ignore_error(
          ctx.submit(by, settle_warning{warning_type::vm_restarted_by_move, m.id(), key_of(i)}),
          "the warning is only advice, and the next move resolves it");
  if (reason.empty()) return;
  const auto text = i.name + " was restarted on " + to.name + " and not moved live: " + reason;
  ctx.log("warning", text);
  ignore_error(ctx.submit(by, raise_warning{warning_type::vm_restarted_by_move, to.id(), key_of(i),
                                            text, severity::low}),
               "the log has the same text");
}

/// Returns the instance's record after the change. Changes nothing without a project.
result<instance> change_project(const context& ctx, const caller& by, const instance& i,
                                project_id project) {
  if (!project || project == i.head.project) return i;
  auto next = i;
  next.head.project = project;
  const auto request = remake_for(ctx, *ctx.server().local_view(), i, next, false, false);
  MUSTER_TRY(remake_and_move(ctx, by, i, request, std::nullopt, {}));
  return replicas::find_instance(ctx, {project, i.head.id});
}

status move_running_vm(const context& ctx, const caller& by, const instance& i, const member& to,
                       const string_map& before, const string_map& after) {
  const bool has_volumes = !volumes_of(*ctx.server().local_view(), i).empty();
  const auto migrate = [&]() -> status {
    MUSTER_TRY(edit_config(ctx, by, key_of(i), before));
    return move_live(ctx, by, i, to);
  };
  const auto moved = migrate();
  if (!moved && !value_in(before, move_pool_key).empty())
    ignore_error(edit_config(ctx, by.for_rollback(), key_of(i), {{move_pool_key, ""}}),
                 "the next live move replaces the key");
  MUSTER_TRY(moved);
  remove_moved_files(ctx, by, i);
  if (const auto passed = has_volumes ? hand_over_volume_backups(ctx) : ok(); !passed)
    ctx.log("warning", passed.error().detail);
  record_restart(ctx, by, i, to, "");
  return edit_config(ctx, by, key_of(i), after);
}

/// Returns the first event of a move that is part of an evacuation or a restore.
move_event maintenance_move_event(const instance& i) {
  return intent_of(i) == power::frozen ? move_event::frozen_maintenance_move_begun
                                       : move_event::maintenance_move_begun;
}

/// Writes the configuration keys `changes` and the stop mark, and then stops the instance.
status mark_and_stop(const context& ctx, const caller& by, const instance& i, move_event begun,
                     const string_map& changes) {
  // An instance that waits for the next attempt to start gets the mark too, which postpones that.
  auto intended = move_state_of(i);
  intended.wanted = intent_of(i);
  const auto step = next_move_step(intended, begun);
  MUSTER_TRY(edit_config(ctx, by, key_of(i), config_changes(step, changes)));
  const bool needs_stop =
      step.action == move_action::stop || ctx.drivers().processes->pid_of(i.head.id) != 0;
  auto down = needs_stop ? shut_down_or_kill(ctx, by, i, false, true) : ok();
  const auto s = ctx.server().local_view();
  const auto now = s->row<instance>(i.head.project, i.head.id);
  if (i.wanted == power::stopped && now && now->wanted == power::stopped &&
      ctx.drivers().processes->pid_of(i.head.id) == 0)
    down = ok();  // the instance was already stopped
  if (!step.mark || !now || !supports(*s, feature::power_intent)) return down;
  // If a user has stopped the instance meanwhile, the move's own stop may have failed with "already
  // stopped", which is no reason to give up.
  const auto next = next_move_step(*now, move_event::source_stopped);
  return next ? edit_config(ctx, by, key_of(i), config_changes(next)) : down;
}

/// Moves the instance: live if possible, and otherwise after stopping it.
/// @param begun the event that decides which mark the instance has while it is stopped
status stop_and_move(const context& ctx, const caller& by, const instance& asked, const member& to,
                     const string_map& notes, move_event begun, start_after_move start,
                     const move_policy& policy) {
  string_map before;
  string_map after;
  if (start == start_after_move::at_once)
    after = config_changes(next_move_step(asked, move_event::completed));
  for (const auto& [key, value] : notes) {
    auto& when = value.empty() ? after : before;
    when[key] = value;
  }
  auto i = movable_record(ctx, asked, to, true);
  MUSTER_TRY(i);
  if (!policy.is_aimed_by_user) MUSTER_TRY(check_keeps_disks(*ctx.server().local_view(), *i, to));
  auto reason = policy.restart_reason;
  if (reason.empty() && wants_live_move(*ctx.server().local_view(), *i) &&
      ctx.drivers().processes->pid_of(i->head.id) != 0) {
    const auto may = check_live_move(ctx, *i);
    if (may) {
      before[move_pool_key] = policy.new_pool;
      i = change_project(ctx, by, *i, policy.new_project);
      return i ? move_running_vm(ctx, by, *i, to, before, after) : i.error();
    }
    reason = may.error().detail;
    if (policy.is_live_only)
      return fail(errc::bad_request, "The instance cannot be moved while it runs, as " + reason);
  }
  if (!policy.new_pool.empty())
    return fail(errc::changed, "The instance can no longer be moved live: try again");
  // Check first, so that the instance is not stopped needlessly.
  i = movable_record(ctx, asked, to, false);
  MUSTER_TRY(i);
  if (ctx.drivers().processes->pid_of(i->head.id) != 0) {
    // The plans of evacuations and restores have checked the target's host already.
    if (policy.is_aimed_by_user) MUSTER_TRY(check_target_host(ctx, *i, to));
    presync_to_target(ctx, by, *i, to);
    i = movable_record(ctx, asked, to, false);
    MUSTER_TRY(i);
  }
  MUSTER_TRY(mark_and_stop(ctx, by, *i, begun, before));
  i = replicas::find_instance(
      ctx, {i->head.project, i->head.id});  // the current record, after both stops
  MUSTER_TRY(i);
  i = change_project(ctx, by, *i, policy.new_project);
  MUSTER_TRY(i);
  const bool starts = start == start_after_move::at_once && move_state_of(*i).is_marked();
  MUSTER_TRY(move_stopped_instance(ctx, by, *i, to, starts));
  if (!reason.empty()) record_restart(ctx, by, *i, to, reason);
  return edit_config(ctx, by, key_of(*i), after);
}

}  // namespace

status stop_briefly(const context& ctx, const caller& by, const instance& i) {
  return mark_and_stop(ctx, by, i, move_event::move_begun, {});
}

status relocate_or_stay(const context& ctx, const caller& by, const instance& i, const member& to,
                        start_after_move start, const move_policy& policy) {
  const auto alone = ctx.replicas().begin_move(i.head.id);
  if (!alone)
    return fail(errc::busy, "The instance is being moved already: wait for that move to finish");
  const auto begun =
      start == start_after_move::at_once ? move_event::move_begun : maintenance_move_event(i);
  auto moved = stop_and_move(ctx, by, i, to, {{origin_key, ""}, {"volatile.placement", ""}}, begun,
                             start, policy);
  if (moved && start == start_after_move::at_once) await_replica_after_move(ctx, i, to);
  if (moved) return moved;
  // The project may have changed before the failure.
  for (const auto& now :
       ctx.server().local_view()->referring<instance>(by_id(table::instance, i.head.id))) {
    const auto step = next_move_step(now, move_event::move_failed);
    if (now.owner == ctx.server().self() && step.action == move_action::start &&
        ensure_running(ctx, by.for_rollback(), now))
      ignore_error(edit_config(ctx, by.for_rollback(), key_of(now), config_changes(step)),
                   "the instance runs again, and a user's stop removes the key");
  }
  return moved;
}

status request_relocation(const context& ctx, const caller& by, const instance& i,
                          const member& from, const std::string& to, start_after_move start) {
  if (from.id() == ctx.server().self()) {
    const auto there = ctx.server().local_view()->by_name<member>({}, to);
    return there ? relocate_or_stay(ctx, by, i, *there, start)
                 : status(fail(errc::not_found, "Cluster member not found"));
  }
  return ctx.peers().call(by, from,
                          calls::relocate{rpc::ref_of(i), to, start == start_after_move::later});
}

status relocate(const context& ctx, const caller& by, const instance& i, const member& to,
                const string_map& notes, start_after_move start, const move_policy& policy) {
  return stop_and_move(ctx, by, i, to, notes, maintenance_move_event(i), start, policy);
}

status start_on_new_owner(const context& ctx, const caller& by, const instance& i) {
  const auto on = ctx.server().local_view()->row<member>({}, {i.owner.value});
  if (!on) return fail(errc::not_found, "Cluster member not found");
  const auto step = next_move_step(i, move_event::start_turn_reached);
  if (step.action == move_action::start) MUSTER_TRY(complete_arrival_on(ctx, by, i, *on, true));
  return edit_config(ctx, by, key_of(i), config_changes(step));
}

status request_arrival_completion(const context& ctx, const caller& by, const instance& i,
                                  const member& owner, bool start) {
  return owner.id() == ctx.server().self() ? complete_arrival(ctx, by, i, start)
                                           : complete_arrival_on(ctx, by, i, owner, start);
}

}  // namespace muster::workflows
