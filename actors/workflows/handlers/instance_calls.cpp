#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/replicas/call_handlers.hpp"
#include "actors/state/live_pool_moves.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/handlers/handlers.hpp"
#include "actors/workflows/instances/live_moves.hpp"
#include "actors/workflows/instances/log_handover.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "actors/workflows/projects/emptying.hpp"
#include "actors/workflows/rollouts/replica_steps.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/move_state.hpp"
#include "storage/instances/output_log.hpp"
#include "storage/instances/trash.hpp"

namespace muster::workflows {

namespace {

result<refresh_notice> notice_of(const context& ctx, const calls::refresh& r) {
  const auto i = replicas::find_instance(ctx, r.of);
  MUSTER_TRY(i);
  return refresh_notice{*i, r.source.project, r.source.id, r.image, r.tree, r.with_snapshots};
}

status serve(const context& ctx, const rpc::incoming& from, const calls::relocate& r) {
  const auto i = replicas::find_instance(ctx, r.of);
  MUSTER_TRY(i);
  const auto to = ctx.server().local_view()->by_name<member>({}, r.to);
  if (!to) return fail(errc::not_found, "Cluster member not found");
  MUSTER_TRY(check_pools_answer(ctx, *i));
  return relocate_or_stay(ctx, from.by, *i, *to,
                          r.starts_later ? start_after_move::later : start_after_move::at_once);
}

status serve(const context& ctx, const rpc::incoming& from, const calls::receive_instance& r) {
  const auto i = replicas::find_arriving(ctx, r.of, r.fingerprint);
  MUSTER_TRY(i);
  if (i->owner == ctx.server().self())
    return fail(errc::conflict, "The instance is already on this member");
  MUSTER_TRY(instances::set_lost_move_aside(*i, ctx.server().self(), ctx.server().data_dir()));
  // The arrival discards the files from before a failover, if this member has not done so yet.
  MUSTER_TRY(instances::note_if_lost(ctx.server().data_dir(), *i));
  const auto unpack = [&](const part_source& read) {
    const auto box = replicas::arriving_container(
        ctx, state::with_pool_after_move(*ctx.server().local_view(), *i));
    fault_point("arrival.before_files");
    auto taken = ctx.drivers().store->receive_transfer(box, r.how, i->carried, read);
    fault_point("arrival.after_files");
    return taken;
  };
  return from.receive(unpack, [&] { return replicas::has_moved_or_is_deleted(ctx, *i); });
}

status serve(const context& ctx, const rpc::incoming&, const calls::check_arrival& r) {
  fault_point("arrival.before_check");
  const auto i = replicas::find_instance(ctx, r.of);
  return i ? check_arrived_files(ctx, *i) : i.error();
}

status serve(const context& ctx, const rpc::incoming& from, const calls::complete_arrival& r) {
  const auto i = replicas::find_instance(ctx, r.of);
  MUSTER_TRY(i);
  // A user who stops the instance removes its stop mark.
  const bool is_cancelled = r.is_resumption && !move_state_of(*i).is_marked();
  return complete_arrival(ctx, from.by, *i, r.start && !is_cancelled);
}

result<rpc::bulk> serve(const context& ctx, const rpc::incoming&, const calls::export_log& r) {
  const auto i = replicas::find_instance(ctx, r.of);
  MUSTER_TRY(i);
  return rpc::as_bulk(instances::export_output(
      instances::container_directory(ctx.server().data_dir(), i->head.id)));
}

status serve(const context& ctx, const rpc::incoming& from, const calls::fetch_log& r) {
  const auto i = replicas::find_instance(ctx, r.of);
  return i ? fetch_log(ctx, from.by, *i) : i.error();
}

status serve(const context& ctx, const rpc::incoming& from, const calls::advance_live_move& r) {
  const auto i = replicas::find_instance(ctx, r.of);
  MUSTER_TRY(i);
  if (!is_machine(*i)) return fail(errc::bad_request, "The instance is not a virtual machine");
  return receive_live_move(ctx, from.by, *i, r.step, r.expected);
}

result<rpc::bulk> serve(const context& ctx, const rpc::incoming&, const calls::begin_refresh& r) {
  const auto about = notice_of(ctx, r.what);
  return rpc::as_bulk(about ? begin_refresh(ctx, *about) : about.error());
}

status serve(const context& ctx, const rpc::incoming& from, const calls::receive_refresh& r) {
  auto about = notice_of(ctx, r.what);
  MUSTER_TRY(about);
  about->is_difference = r.is_difference;
  return from.receive(
      [&](const part_source& read) { return receive_refresh(ctx, *about, r.how, read); },
      [&] { return replicas::has_moved_or_is_deleted(ctx, about->of); });
}

status serve(const context& ctx, const rpc::incoming& from, const calls::end_refresh& r) {
  auto about = notice_of(ctx, r.what);
  if (about) about->excludes_older = r.excludes_older;
  return about ? end_refresh(ctx, from.by, *about) : about.error();
}

status serve(const context& ctx, const rpc::incoming& from, const calls::force_delete_instance& r) {
  return force_delete_instance(ctx, from.by, {table::instance, r.of.project, r.of.id});
}

status serve(const context& ctx, const rpc::incoming& from, const calls::reconcile_application& r) {
  return reconcile_replica(ctx, from.by, {table::instance, r.replica.project, r.replica.id});
}

}  // namespace

void add_instance_call_handlers(rpc::handlers& calls, const context& ctx) {
  calls.on_each<calls::relocate, calls::receive_instance, calls::check_arrival,
                calls::complete_arrival, calls::export_log, calls::fetch_log,
                calls::advance_live_move, calls::begin_refresh, calls::receive_refresh,
                calls::end_refresh, calls::force_delete_instance, calls::reconcile_application>(
      [&ctx](const rpc::incoming& from, const auto& request) { return serve(ctx, from, request); });
}

}  // namespace muster::workflows
