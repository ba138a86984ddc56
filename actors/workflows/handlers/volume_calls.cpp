#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/handlers/handlers.hpp"
#include "actors/workflows/projects/emptying.hpp"
#include "actors/workflows/volumes/shared_handover.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/driver_pools/driver_keys.hpp"

namespace muster::workflows {

namespace {

/// @errors errc::bad_request, errc::unavailable
result<volumes::places> directories_of(const context& ctx, const calls::volume_directories& r) {
  const auto is_uuid = [](const std::string& one) {
    return one.size() == 36 && one.find_first_not_of("0123456789abcdef-") == std::string::npos;
  };
  if (r.uuids.empty() || !std::ranges::all_of(r.uuids, is_uuid))
    return fail(errc::bad_request, "the request lacks the UUIDs of the volumes");
  MUSTER_TRY(ctx.drivers().store->check_pool(r.pool));
  return places_of(ctx, r.pool, r.uuids);
}

status as_conflict(const status& checked) {
  return checked ? checked : fail(errc::conflict, checked.error().detail);
}

status serve(const context& ctx, const rpc::incoming& from, const calls::receive_volumes& r) {
  auto all = directories_of(ctx, r.what);
  MUSTER_TRY(all);
  for (auto& one : *all) one.config = storage::keys_in_lines(r.driver_keys);
  const auto take_and_attach = [&](const part_source& read) -> status {
    MUSTER_TRY(volumes::take(*all, cluster_of(*ctx.server().local_view()), read));
    return volumes::attach_new(*ctx.server().local_view(), *all);
  };
  const auto unpack = [&](const part_source& read) {
    auto taken = take_and_attach(read);
    if (!taken) remove(*all);
    return taken;
  };
  return from.receive(
      unpack, [&] { return !ctx.server().local_view()->by_name<storage_pool>({}, r.what.pool); });
}

status serve(const context& ctx, const rpc::incoming&, const calls::check_volumes& r) {
  const auto all = directories_of(ctx, r.what);
  return all ? as_conflict(volumes::check_there(*all)) : all.error();
}

status serve(const context& ctx, const rpc::incoming&, const calls::keep_volumes& r) {
  const auto all = directories_of(ctx, r.what);
  return all ? as_conflict(volumes::keep_waiting(*all)) : all.error();
}

status serve(const context& ctx, const rpc::incoming&, const calls::drop_volumes& r) {
  auto gone = directories_of(ctx, r.what);
  MUSTER_TRY(gone);
  const auto state = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(state);
  const auto keep = [&](const std::string& uuid) {
    std::erase_if(*gone, [&](const volumes::place& one) { return one.uuid == uuid; });
  };
  for (const auto& v : state->state->all<volume>()) keep(v.uuid);
  for (const auto& one : state->state->all<volume_snapshot>()) keep(one.uuid);
  r.is_unrecorded ? remove(*gone) : discard(*gone);
  return ok();
}

status serve(const context& ctx, const rpc::incoming& from, const calls::receive_volume_backup& r) {
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto v = read->state->row<volume>(r.of.project, r.of.id);
  if (!v || v->owner != ctx.server().self())
    return fail(errc::not_found, "The storage volume is not on this member");
  MUSTER_TRY(text_rules::check_path_name("backup", r.name));
  const auto directory = backups_of(ctx, *read->state, *v);
  volume_backup as{r.name, 0, r.expires_ms, r.volume_only};
  for (int n = 2; inspect_backup(directory, as.name); ++n)
    as.name = r.name + "-" + std::to_string(n);
  const auto has_left = [&] {
    const auto now = ctx.server().local_view()->row<volume>(v->head.project, v->head.id);
    return !now || now->owner != v->owner;
  };
  return from.receive(
      [&](const part_source& body) { return receive_volume_backup(ctx, directory, as, body); },
      has_left);
}

status serve(const context& ctx, const rpc::incoming& from, const calls::force_delete_volume& r) {
  return force_delete_volume(ctx, from.by, {table::volume, r.of.project, r.of.id});
}

status serve(const context& ctx, const rpc::incoming& from, const calls::hand_over_volume& r) {
  return hand_over_volume(ctx, from.by, {table::volume, r.of.project, r.of.id}, r.to);
}

}  // namespace

void add_volume_call_handlers(rpc::handlers& calls, const context& ctx) {
  calls.on_each<calls::receive_volumes, calls::check_volumes, calls::keep_volumes,
                calls::drop_volumes, calls::receive_volume_backup, calls::force_delete_volume,
                calls::hand_over_volume>(
      [&ctx](const rpc::incoming& from, const auto& request) { return serve(ctx, from, request); });
}

}  // namespace muster::workflows
