#include "actors/replicas/call_handlers.hpp"

#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/replicas/replica_checks.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"

namespace muster::replicas {

namespace {

using rpc::incoming;

std::uint64_t age_ms_of(const calls::data_age& age) {
  constexpr std::uint64_t most = 1ULL << 56;
  const auto now_ms = wall_ms();
  const auto by_clock = age.captured_ms == 0 ? 0 : now_ms - std::min(now_ms, age.captured_ms);
  return std::min(std::max(by_clock, age.ago_ms), most);
}

/// Returns the instance if its current owner is the caller. A former owner may still send old data.
result<instance> instance_of_caller(const context& ctx, const incoming& from,
                                    const rpc::object_ref& of) {
  auto i = find_instance(ctx, of);
  MUSTER_TRY(i);
  const auto owner = ctx.server().local_view()->row<member>({}, {i->owner.value});
  if (owner && owner->fingerprint == from.fingerprint) return i;
  return fail(errc::conflict, "The instance belongs to another member now");
}

status serve(const context& ctx, const incoming&, const calls::ensure_image& r) {
  const auto i = find_arriving(ctx, r.of, r.fingerprint);
  return i ? ensure_local_image(ctx, *i) : i.error();
}

status serve(const context& ctx, const incoming& from, const calls::receive_image& r) {
  const auto i = find_arriving(ctx, r.of, r.fingerprint);
  MUSTER_TRY(i);
  const auto unpack = [&](const part_source& read) {
    fault_point("arrival.before_files");
    auto taken = ctx.drivers().store->receive_image(arriving_container(ctx, *i), read);
    fault_point("arrival.after_files");
    return taken;
  };
  return from.receive(unpack, [&] { return has_moved_or_is_deleted(ctx, *i); });
}

result<calls::replica_description> serve(const context& ctx, const incoming&,
                                         const calls::describe_replica& r) {
  // A pool that is not mounted yet looks empty, which would make the owner send everything again.
  const auto s = ctx.server().local_view();
  for (const auto& i : s->referring<instance>(by_id(table::instance, r.of.id)))
    MUSTER_TRY(ctx.drivers().store->check_pool(root_pool_of(expand(*s, i).devices)));
  return describe_replica(ctx, r.of.id, r.still, std::chrono::milliseconds(age_ms_of(r.age)));
}

result<calls::confirm_replicas::reply> serve(const context& ctx, const incoming&,
                                             const calls::confirm_replicas& r) {
  const auto as_of =
      clock::now() - std::chrono::milliseconds(std::min(age_ms_of(r.age), wall_ms()));
  calls::confirm_replicas::reply reply;
  for (const auto& one : r.replicas)
    if (accept_confirmation(ctx, one.of, {one.generation, one.number}, as_of))
      reply.accepted.push_back(one.of);
  reply.clock_ms = wall_ms();
  return reply;
}

status serve(const context& ctx, const incoming&, const calls::prepare_failover& r) {
  const auto i = find_instance(ctx, r.of);
  return i ? prepare_base_image(ctx, *i) : i.error();
}

status serve(const context& ctx, const incoming& from, const calls::receive_sync& r) {
  const auto i = instance_of_caller(ctx, from, r.of);
  MUSTER_TRY(i);
  const announced_sync announced{r.bytes, age_ms_of(r.age)};
  return from.receive(
      [&](const part_source& read) {
        return receive_replica_sync(ctx, *i, r.pool, announced, read);
      },
      [&] { return has_moved_or_is_deleted(ctx, *i); });
}

result<rpc::bulk> serve(const context& ctx, const incoming& from, const calls::list_replica& r) {
  const auto i = instance_of_caller(ctx, from, r.of);
  return rpc::as_bulk(i ? list_replica(ctx, *i, r.pool, r.seeds) : i.error());
}

status serve(const context& ctx, const incoming&, const calls::open_replica& r) {
  const auto i = find_instance(ctx, r.of);
  if (i && r.generation != 0 && r.generation < i->generation)
    return fail(errc::conflict, "the instance has already failed over or was moved");
  return i ? open_replica(ctx, *i, r.number) : i.error();
}

status serve(const context& ctx, const incoming& from, const calls::compare_replica& r) {
  const auto i = find_instance(ctx, r.of);
  MUSTER_TRY(i);
  if (i->owner != ctx.server().self() || i->status == instance_status::creating ||
      i->status == instance_status::error)
    return fail(errc::not_found, "the instance's files are not on this member");
  for (const auto& m : ctx.server().local_view()->all<member>())
    if (m.fingerprint == from.fingerprint) {
      MUSTER_TRY(
          compare_replica(ctx, *i, m.id(), {{m.id(), {r.generation, r.tree}, r.number, r.age_ms}}));
      return check_in_position(position_access_of(ctx), key_of(*i));
    }
  return fail(errc::not_found, "Cluster member not found");
}

result<calls::find_later_files::reply> serve(const context& ctx, const incoming&,
                                             const calls::find_later_files& r) {
  const auto i = find_instance(ctx, r.of);
  MUSTER_TRY(i);
  const auto found =
      instances::find_files_after_lost_move(*i, ctx.server().self(), ctx.server().data_dir());
  return calls::find_later_files::reply{found ? found->who.generation : 0};
}

}  // namespace

result<instance> find_arriving(const context& ctx, const rpc::object_ref& of,
                               const std::string& fingerprint) {
  auto i = find_instance(ctx, of);
  if (i && !fingerprint.empty()) i->image_fingerprint = fingerprint;
  return i;
}

void add_call_handlers(rpc::handlers& calls, const context& ctx) {
  calls.on_each<calls::ensure_image, calls::receive_image, calls::describe_replica,
                calls::receive_sync, calls::list_replica, calls::open_replica,
                calls::confirm_replicas, calls::prepare_failover, calls::compare_replica,
                calls::find_later_files>(
      [&ctx](const incoming& from, const auto& request) { return serve(ctx, from, request); });
}

}  // namespace muster::replicas
