#include "actors/drills/local_drill.hpp"

#include "actors/drills/boot_check.hpp"
#include "actors/drills/copy_sources.hpp"
#include "actors/drills/sandbox.hpp"
#include "actors/drills/sealed_network.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/workflows/failover/verdict.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/drill_keys.hpp"
#include "storage/data_layout.hpp"
#include "storage/differences/tree_list.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/threads/resource_lock.hpp"

#include <atomic>

namespace muster::drills {

namespace {

std::atomic<bool> is_daemon_stopping = false;
std::atomic<std::size_t> cancelled_request = 0;

std::size_t request_id(const rpc::caller& by) { return std::hash<std::string>{}(by.trace); }

/// Checks that the copy fits into the free memory. A container without a limit gets one, so that
/// its copy cannot displace real instances.
status reserve_memory(const workflows::context& ctx, instances::container& c) {
  constexpr std::uint64_t spare_bytes = 128U << 20;
  constexpr std::uint64_t default_vm_bytes = 1U << 30;
  const auto memory = workflows::own_load(ctx, false).memory;
  const auto free = memory.total - std::min(memory.total, memory.used + spare_bytes);
  const auto limit =
      units::bytes_or_percent(value_in(c.config, "limits.memory"), memory.total).value_or(0);
  const auto needed = limit != 0 ? limit : c.is_machine() ? default_vm_bytes : spare_bytes;
  if (needed > free)
    return fail(errc::busy, "too little memory: the copy needs " + std::to_string(needed >> 20) +
                                " MiB, and " + std::to_string(free >> 20) + " MiB are free");
  if (auto* own = c.if_container(); own != nullptr && limit == 0)
    own->limits.memory = {free >> 20 << 20};
  return ok();
}

/// Returns why the drill has to give way to real work.
status check_still_wanted(const workflows::context& ctx, const instance& row,
                          const std::set<member_id>& online_before, const std::string& disk) {
  if (is_daemon_stopping) return fail(errc::busy, "the member is stopping");
  if (replicas::has_moved_or_is_deleted(ctx, row))
    return fail(errc::busy, "the instance has moved");
  if (!std::ranges::includes(ctx.online(), online_before))
    return fail(errc::busy, "a member went offline, so a failover may need the resources");
  return storage::check_room(disk, 0) ? ok() : fail(errc::busy, "too little disk space");
}

/// Returns `rehearsal::keep_going`. It looks at the cluster at most five times a second, and keeps
/// returning its first error.
std::function<status()> watch_for_interruption(const workflows::context& ctx, const rpc::caller& by,
                                               const instance& row, const std::string& disk) {
  return [&ctx, row, disk, request = request_id(by), online = ctx.online(),
          deadline = rpc::clock::now() + drill_time_max, next = rpc::clock::time_point{},
          last = ok()]() mutable {
    if (cancelled_request == request) last = fail(errc::busy, "the drill was cancelled");
    if (!last || rpc::clock::now() < next) return last;
    next = rpc::clock::now() + std::chrono::milliseconds(200);
    return last = next > deadline ? fail(errc::timed_out, "the drill has taken more than 12 hours")
                                  : check_still_wanted(ctx, row, online, disk);
  };
}

status prepare_sandbox(rehearsal& drill, const calls::run_drill& request) {
  const auto s = drill.ctx.server().local_view();
  MUSTER_TRY(reserve_memory(drill.ctx, drill.real));
  MUSTER_TRY(drill.keep_going());
  if (!request.obstacle.empty()) return fail(errc::refused, request.obstacle);
  MUSTER_TRY(drill.ctx.drivers().store->check_pool(drill.real.pool));
  MUSTER_TRY(remove_sandboxes(drill.real.data_dir));
  auto copy = create_sandbox(*s, drill.row, drill.real, drill.report.remarks);
  MUSTER_TRY(copy);
  drill.copy = *std::move(copy);
  return seal_network(*s, drill.row, drill.copy, drill.report.remarks);
}

status copy_files(rehearsal& drill, object_id vault_id) {
  const auto from = drill.ctx.server().local_view()->row<vault>({}, vault_id);
  if (vault_id)
    return from ? copy_from_vault(drill, *from) : fail(errc::busy, "the vault was deleted");
  const bool is_recreated = failover::is_recreated(*drill.ctx.server().local_view(), drill.row);
  return is_recreated ? copy_from_image(drill) : copy_from_replica(drill);
}

status copy_and_boot(rehearsal& drill, const calls::run_drill& request) {
  drill.report.needs_operator = true;
  MUSTER_TRY(prepare_sandbox(drill, request));
  MUSTER_TRY(copy_files(drill, request.vault));
  drill.report.needs_operator = false;
  fault_point("drill.after_copy");
  return boot_and_check(drill, request.check);
}

status rehearse(const workflows::context& ctx, const rpc::caller& by, const instance& row,
                const calls::run_drill& request, drill_result& report) {
  const storage::resource_lock alone(storage::lock_kind::drill_sandbox, {},
                                     std::chrono::minutes(20));
  if (!alone) return fail(errc::busy, "another drill is still running");
  const auto& data_dir = ctx.server().data_dir();
  const auto real = instances::container_of(*ctx.server().local_view(), row, data_dir);
  rehearsal drill{
      ctx,
      row,
      real,
      {},
      report,
      watch_for_interruption(ctx, by, row,
                             sandbox_parent(*ctx.server().local_view(), data_dir, real.pool))};
  auto done = copy_and_boot(drill, request);
  if (const auto wanted = done ? ok() : drill.keep_going(); !wanted) done = wanted;
  if (const auto removed = remove_sandboxes(data_dir); !removed)
    report.remarks.push_back("the removal of the copy has failed, and is retried: " +
                             removed.error().detail);
  return done;
}

result<rpc::bulk> read_replica_list(const workflows::context& ctx,
                                    const calls::fetch_replica_list& r) {
  const auto& data_dir = ctx.server().data_dir();
  const auto list = instances::list_of_mirror(
      instances::replica_store(data_dir, instances::pool_of(data_dir, r.of.id), r.of.id), r.on);
  for (const auto& path : {list + instances::next_list, list})
    if (storage::id_of_list(path) == r.mark)
      return rpc::as_bulk(storage::read_file(path, std::size_t{1} << 30));
  return fail(errc::changed, "the owner has no list of this version of the replica");
}

}  // namespace

status drill_here(const workflows::context& ctx, const rpc::caller& by,
                  const calls::run_drill& request) {
  constexpr std::size_t remarks_max = 20;
  const auto row = replicas::find_instance(ctx, request.of);
  MUSTER_TRY(row);
  auto report = new_drill_result(row->head.id, request.vault);
  report.on = ctx.server().self();
  report.remarks = request.remarks;
  const auto done = rehearse(ctx, by, *row, request, report);
  report.outcome = done                              ? drill_outcome::passed
                   : done.error().code == errc::busy ? drill_outcome::skipped
                                                     : drill_outcome::failed;
  if (!done) report.reason = ctx.server().name() + ": " + done.error().detail;
  if (report.remarks.size() > remarks_max) {
    report.remarks.resize(remarks_max);
    report.remarks.back() = "and further remarks";
  }
  const auto stored = ctx.submit({by.who, by.trace}, store_progress{report});
  return stored ? ok() : stored.error();
}

void cancel_drill_of(const rpc::caller& by) { cancelled_request = request_id(by); }

void end_drills() {
  is_daemon_stopping = true;
  // After a timeout, the next start removes the copy.
  const storage::resource_lock ended(storage::lock_kind::drill_sandbox, {},
                                     std::chrono::seconds(10));
}

void add_call_handlers(rpc::handlers& to, const workflows::context& ctx) {
  to.on<calls::run_drill>([&ctx](const rpc::incoming& from, const calls::run_drill& r) {
    return drill_here(ctx, from.by, r);
  });
  to.on<calls::cancel_drill>([](const rpc::incoming& from, const calls::cancel_drill&) {
    cancel_drill_of(from.by);
    return ok();
  });
  to.on<calls::fetch_replica_list>(
      [&ctx](const rpc::incoming&, const calls::fetch_replica_list& r) {
        return read_replica_list(ctx, r);
      });
}

}  // namespace muster::drills
