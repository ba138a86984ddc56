#include "actors/workflows/volumes/shared_handover.hpp"

#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/state/spreads/pool_health.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/volumes/backup_handover.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

namespace muster::workflows {

namespace {

bool is_free_to_hand_over(const state_view& s, const volume& v) {
  return can_be_handed_over(s, v) && state::users_of_volume(s, v).empty() &&
         state::server_key_of(s, v).empty();
}

std::string handover_obstacle(const context& ctx, const state_view& s, const volume& v,
                              member_id to) {
  if (!is_free_to_hand_over(s, v)) return "it is still in use";
  const auto target = s.row<member>({}, {to.value});
  if (!target || !ctx.online().contains(to)) return "the target member is offline";
  if (!may_receive(*target)) return "the target member is evacuated";
  auto pool = s.row<storage_pool>({}, v.pool).value_or(storage_pool{});
  if (!state::is_pool_healthy(s, to, pool)) return "its pool is unavailable on the target member";
  auto& parts = pool.across.parts;
  if (value_in(parts[to].config, "source") != value_in(parts[v.owner].config, "source"))
    return "its pool has another source on the target member";
  return {};
}

/// Asks the volume's owner to give the volume to `to`, or to attach it if the owner is `to`.
status request_handover(const context& ctx, const caller& by, const state_view& s, const volume& v,
                        member_id to) {
  const auto owner = s.row<member>({}, {v.owner.value});
  if (!owner) return fail(errc::not_found, "Cluster member not found");
  return ctx.peers().call(by, *owner, calls::hand_over_volume{{v.head.project, v.head.id}, to});
}

/// Records the new owner, and waits until that member has mounted the volume. Also rewrites the
/// snapshots' records, because the log index of a record is its fencing token.
status commit_volume_owner(const context& ctx, const caller& by, const state_view& s, volume v,
                           member_id to) {
  v.owner = to;
  remake_object change{key_of(v), v.head.modified, v, true, {}};
  for (auto& one : s.all<volume_snapshot>(within(v))) change.kept.emplace_back(std::move(one));
  const auto done = ctx.submit(by, change);
  MUSTER_TRY(done);
  const auto attached = to == ctx.server().self() ? hand_over_volume(ctx, by, key_of(v), to)
                                                  : request_handover(ctx, by, s, v, to);
  if (attached) return ok();
  return fail(attached.error().code,
              "Storage volume " + in_quotes(v.name) +
                  " was moved, but its new member has not mounted it yet and keeps trying: " +
                  attached.error().detail);
}

}  // namespace

bool is_known_offline(const context& ctx, const state_view& s, member_id who) {
  return who != ctx.server().self() && !ctx.online().contains(who) &&
         s.row<member_standing>({}, {who.value}).value_or(member_standing{}).is_offline;
}

status hand_over_volume(const context& ctx, const caller& by, const row_key& key, member_id to) {
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto& s = *read->state;
  const auto v = s.row<volume>(key.project, key.id);
  if (!v) return fail(errc::not_found, "Storage volume not found");
  if (v->owner == to)
    return to == ctx.server().self() ? volumes::attach_shared(s, ctx.server().data_dir(), *v, false)
                                     : ok();
  if (const auto why = handover_obstacle(ctx, s, *v, to); !why.empty())
    return fail(errc::bad_request, "Cannot move storage volume " + in_quotes(v->name) + ": " + why);
  if (is_known_offline(ctx, s, v->owner)) return commit_volume_owner(ctx, by, s, *v, to);
  if (v->owner != ctx.server().self()) return request_handover(ctx, by, s, *v, to);
  // The lock is an open file in the volume, so it cannot be held while the volume is detached.
  MUSTER_TRY(lock_for_replacement(ctx, *v));
  const auto detached = volumes::detach_shared(s, ctx.server().data_dir(), *v);
  auto moved = detached ? commit_volume_owner(ctx, by, s, *v, to) : detached.error();
  // A periodic task sends the backups that cannot be sent now.
  if (const auto passed = moved ? hand_over_volume_backups(ctx) : ok(); !passed)
    ctx.log("warning", passed.error().detail);
  return moved;
}

std::vector<volume> volumes_to_gather(const state_view& s, project_id project,
                                      const device_map& devices, member_id on) {
  std::vector<volume> all;
  const auto home = home_of(s, project, "storage.volumes");
  for (const auto& [name, device] : devices)
    if (const auto source = value_in(device, "source");
        !source.empty() && value_in(device, "type") == "disk" &&
        units::flag(value_in(device, "required")).value_or(true))
      for (auto& v : state::volumes_named(s, home, value_in(device, "pool"), source))
        if (v.owner != on && is_free_to_hand_over(s, v)) all.push_back(std::move(v));
  return all;
}

status gather_volumes(const context& ctx, const caller& by, const std::vector<volume>& all) {
  for (const auto& v : all) MUSTER_TRY(hand_over_volume(ctx, by, key_of(v), ctx.server().self()));
  return ok();
}

}  // namespace muster::workflows
