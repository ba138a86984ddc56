#include "actors/workflows/instances/sync_moves.hpp"

#include "actors/reconcile/instance_spec.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"
#include "schemas/move_state.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/waits.hpp"

#include <filesystem>
#include <unistd.h>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
constexpr int presyncs_max = 6;
/// Before a move, syncs of the running instance are repeated until one takes no longer than this.
/// The final sync, for which the instance is stopped, will not be much shorter.
constexpr auto short_sync = 700ms;

/// Returns the custom volumes that move with the instance: those whose names are free on the
/// target.
std::vector<volume> volumes_moving_to(const context& ctx, const instance& i, const member& to) {
  const auto s = ctx.server().local_view();
  std::vector<volume> all;
  for (auto& v : volumes_of(*s, i))
    if (!has_volume_with_same_name(*s, v.row, to.id())) all.push_back(std::move(v.row));
  return all;
}

/// Marks the volumes as moving. Their local files stay until the new owner confirms that it has
/// them.
/// @param there the new directory uuids on the target, by old uuid; empty: the move is abandoned
status mark_volumes_moving(const context& ctx, const std::vector<volume>& all,
                           const string_map& there) {
  const auto s = ctx.server().local_view();
  for (const auto& v : all) {
    if (!there.empty()) write_volume_record(ctx, key_of(v));
    auto files = place_of(ctx, *s, v);
    MUSTER_TRY(volumes::note_move(files, value_in(there, v.uuid)));
    for (const auto& one : s->all<volume_snapshot>(within(v))) {
      files.uuid = one.uuid;
      MUSTER_TRY(volumes::note_move(files, value_in(there, one.uuid)));
    }
  }
  return ok();
}

}  // namespace

void finish_interrupted_moves(const context& ctx) {
  const auto self = ctx.server().self();
  const auto waits = [&](const instance& i) {
    return i.owner == self && next_move_step(i, move_event::move_interrupted) &&
           i.status != instance_status::creating;
  };
  const auto by = internal_caller("move");
  const auto me = ctx.server().acting();
  if (!me) return;
  for (const auto& listed : me->view->referring<instance>(by_id(table::member, self))) {
    const auto alone = waits(listed) ? ctx.replicas().begin_move(listed.head.id) : nullptr;
    if (!alone) continue;
    const auto i = replicas::find_instance(ctx, {listed.head.project, listed.head.id});
    if (!i || !waits(*i)) continue;
    const auto step = next_move_step(*i, move_event::move_interrupted);
    if (const auto runs = ensure_running(ctx, by, *i); !runs)
      ctx.log("warning", i->name + " was stopped for a move, and failed to start again: " +
                             runs.error().detail);
    ignore_error(edit_config(ctx, by, key_of(*i), config_changes(step)),
                 "the next call finds the key again");
  }
}

status check_volumes_movable(const context& ctx, const instance& i, const member& to) {
  const auto all = volumes_moving_to(ctx, i, to);
  if (all.empty() || has_shared_root(*ctx.server().local_view(), i)) return ok();
  auto may = replicas::check_can_sync(ctx, i);
  if (!may && may.error().code == errc::not_found && !is_machine(i)) {
    // A container that has never run gets its writable layer when its files are first opened.
    const auto files = ctx.drivers().store->serve_files(
        instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir()));
    if (files) ::close(*files);
    may = files ? replicas::check_can_sync(ctx, i) : files.error();
  }
  if (!may)
    return fail(errc::bad_request, "The storage volumes of the instance cannot be moved with it: " +
                                       may.error().detail);
  const auto s = ctx.server().local_view();
  if (supports(*s, feature::movable_backups)) return ok();
  for (const auto& v : all)
    if (std::error_code none; std::filesystem::exists(backups_of(ctx, *s, v), none))
      return fail(errc::bad_request, "Storage volumes with backups cannot be moved");
  return ok();
}

void presync_to_target(const context& ctx, const caller& by, const instance& i, const member& to) {
  if (!replicas::can_sync(ctx, i)) return;
  auto before = clock::duration::max();
  for (int n = 0; n < presyncs_max; ++n) {
    const auto made =
        replicas::sync_for_move(ctx, by, key_of(i), to, replicas::move_sync_phase::presync);
    if (!made)
      return ctx.log("warning", i.name + " could not be synced before its move to " + to.name +
                                    ": " + made.error().detail);
    if (made->took < short_sync || made->took >= before) return;
    before = made->took;
  }
}

void await_replica_after_move(const context& ctx, const instance& before, const member& to) {
  constexpr auto timeout = 30s;
  if (before.seeded != std::vector{to.id()}) return;
  const auto is_settled = [&] {
    const auto now =
        ctx.server().local_view()->referring<instance>(by_id(table::instance, before.head.id));
    return now.empty() || now.front().owner != to.id() || !now.front().seeded.empty() ||
           std::ranges::count(now.front().holders, before.owner) == 0 ||
           !ctx.online().contains(to.id());
  };
  warn_on_error(storage::wait_until(clock::now() + timeout, "the first sync after the move",
                                    storage::every(50ms), is_settled),
                "The instance " + before.name + " has moved, but has no complete replica yet");
}

bool moves_by_sync(const context& ctx, const instance& i, const member& to) {
  if (!replicas::can_sync(ctx, i)) return false;
  const auto pool = instances::pool_of(ctx.server().data_dir(), i.head.id);
  const auto there = ctx.replicas().find(i.head.id)[to.id()];
  return has_subvolume_syncs(*ctx.server().local_view(), pool) || there.as_of.has_value() ||
         moves_volumes(ctx, i, to);
}

bool moves_volumes(const context& ctx, const instance& i, const member& to) {
  return !volumes_moving_to(ctx, i, to).empty();
}

status send_final_sync(const context& ctx, const caller& by, const instance& i, const member& to,
                       const std::function<status()>& is_there) {
  const auto go = volumes_moving_to(ctx, i, to);
  std::vector<volumes::volume_lock> rest;  // keeps the volumes locked during the transfer
  for (const auto& v : go) {
    auto held = lock_for_replacement(ctx, v);
    MUSTER_TRY(held);
    rest.push_back(*std::move(held));
  }
  // Check again, because a volume backup may have started meanwhile.
  MUSTER_TRY(check_volumes_movable(ctx, i, to));
  instances::transfer_request transfer{i, "", true, to.id(), {}, is_there};
  transfer.bring = [&ctx, by, key = key_of(i), generation = i.generation, to,
                    go]() -> result<string_map> {
    const auto last =
        replicas::sync_for_move(ctx, by, key, to, replicas::move_sync_phase::final_sync);
    MUSTER_TRY(last);
    MUSTER_TRY(ctx.peers().call(
        by, to, replicas::calls::open_replica{{key.project, key.id}, last->number, generation}));
    MUSTER_TRY(mark_volumes_moving(ctx, go, last->volumes));
    return last->volumes;
  };
  auto sent = ctx.order(by, key_of(i),
                        instances::orders::send{std::make_shared<const instances::transfer_request>(
                            std::move(transfer))});
  if (!sent && sent.error().code != errc::unknown_outcome)
    ignore_error(mark_volumes_moving(ctx, go, {}), "the upkeep finds the volumes still here");
  ctx.replicas().erase(i.head.id, to.id());
  return sent;
}

}  // namespace muster::workflows
