#include "actors/replicas/inherited_replicas.hpp"

#include "actors/replicas/calls.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/replica_claims.hpp"
#include "storage/instances/replica_records.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/owners/pool_mark.hpp"

#include <algorithm>
#include <filesystem>
#include <format>
#include <ranges>

namespace muster::replicas {

namespace {

/// The instance's former id, and the first and the last number of each of the latest ranges of
/// syncs that it had under that id.
constexpr const char* former_syncs_key = "volatile.healing.former_syncs";

std::optional<instance> instance_of_sync(const state_view& s, object_id id,
                                         const instances::sync_manifest& sync) {
  for (auto& i : s.referring<instance>(by_id(table::instance, id)))
    if (i.uuid == sync.instance) return std::move(i);
  return std::nullopt;
}

status offer_to_owner(const context& ctx, const state_view& s, const instance& i,
                      const instances::sync_manifest& sync) {
  const auto owner = s.row<member>({}, {i.owner.value});
  if (!owner || !ctx.online().contains(i.owner) || i.owner == ctx.server().self())
    return fail(errc::unavailable, "the instance's member cannot compare the replica");
  const calls::compare_replica request{rpc::ref_of(i), sync.of.generation, sync.of.tree,
                                       sync.number,
                                       wall_ms() - std::min(wall_ms(), sync.received_ms)};
  return ctx.peers().call(internal_caller("replica"), *owner, request,
                          {.timeout = std::chrono::seconds(10)});
}

bool has_own_files(const state_view& s, const instance& i) {
  return i.status != instance_status::error && i.status != instance_status::creating &&
         check_nothing_held(s, i).ok();
}

bool may_claim(const context& ctx, const acting_member& me,
               const instances::stored_replica& replica) {
  const auto i = instance_of_sync(*me.view, replica.instance_id, replica.sync);
  if (i && std::ranges::count(i->holders, me.self) != 0) return true;
  if (i && i->owner == me.self)  // the instance has come to this member after that sync
    return replica.sync.of.generation < i->generation && has_own_files(*me.view, *i);
  if (i) return offer_to_owner(ctx, *me.view, *i, replica.sync).ok();
  if (is_contained_in_recovered_instance(*me.view, replica)) return true;
  return !replica.instance_id && is_recorded_volume_replica(*me.view, me.self, replica);
}

/// Returns the replicas of this cluster that this member has neither claimed nor marked.
std::vector<instances::stored_replica> find_unclaimed_replicas(const std::string& data_dir,
                                                               const std::string& cluster) {
  auto all = instances::find_stored_replicas(data_dir, storage::own_pools(data_dir));
  std::erase_if(all, [&](const instances::stored_replica& replica) {
    return replica.sync.cluster != cluster || instances::is_own_store(data_dir, replica.store) ||
           instances::is_forgotten(replica.store);
  });
  return all;
}

/// Returns the number of the sync in the same pool from which the files in `directory` were made,
/// by a move or a failover. The files' own history begins after that sync.
std::optional<std::uint64_t> sync_of_arrival(object_id id, const std::string& directory) {
  const auto pool = std::filesystem::path(directory).parent_path().parent_path();
  const auto sync = instances::load_sync_manifest(pool / "replicas" / instances::container_name(id),
                                                  instances::manifest_name);
  const auto who = instances::load_container_identity(directory);
  if (!sync || !who || sync->instance != who->instance || sync->of.generation >= who->generation)
    return std::nullopt;
  return sync->number;
}

}  // namespace

bool is_recorded_volume_replica(const state_view& s, member_id self,
                                const instances::stored_replica& kept) {
  const auto record = replica_on(s, {kept.sync.volumes.front().id}, self);
  return record && record->kept_ms == kept.sync.received_ms;
}

bool is_contained_in_recovered_instance(const state_view& s,
                                        const instances::stored_replica& replica) {
  const auto rows = s.referring<instance>(by_uuid(replica.sync.instance));
  if (rows.empty() || !has_own_files(s, rows.front())) return false;
  std::vector<std::uint64_t> noted;
  for (const auto& word : units::list(value_in(rows.front().config, former_syncs_key)))
    noted.push_back(units::number(word).value_or(0));
  const auto volumes = s.all<volume>();
  const auto has_files = [&](const instances::synced_volume& synced) {
    const auto v = std::ranges::find(volumes, synced.uuid, &volume::uuid);
    return v != volumes.end() && check_not_held(s, *v).ok();
  };
  bool has_sync = false;
  for (std::size_t n = 1; n + 1 < noted.size(); n += 2)
    has_sync = has_sync || (noted[n] <= replica.sync.number && replica.sync.number <= noted[n + 1]);
  return has_sync && noted[0] == replica.instance_id.value &&
         std::ranges::all_of(replica.sync.volumes, has_files);
}

void note_former_syncs(instance& recovered, object_id former, const std::string& directory) {
  auto history = instances::load_sync_history(directory, former, 0);
  if (!history) return;  // such a replica then stays
  if (const auto arrival = sync_of_arrival(former, directory))
    history->ranges.push_back({*arrival, *arrival});
  if (history->ranges.empty()) return;
  constexpr int noted_ranges_max = 8;
  auto& text = recovered.config[former_syncs_key] = std::to_string(former.value);
  for (const auto& range :
       history->ranges | std::views::reverse | std::views::take(noted_ranges_max))
    text += std::format(",{},{}", range.first, range.last);
}

status claim_replica(const context& ctx, const instances::stored_replica& replica) {
  const auto& data_dir = ctx.server().data_dir();
  const auto s = ctx.server().local_view();
  std::vector<std::uint64_t> attached;
  if (const auto i = instance_of_sync(*s, replica.instance_id, replica.sync))
    for (const auto& v : volumes_of(*s, *i)) attached.push_back(v.row.head.id.value);
  MUSTER_TRY(instances::note_replica_claim(
      data_dir, instances::claim_name(replica.store, replica.sync.instance), attached));
  return instances::claim_store(data_dir, replica.store, replica.sync.cluster,
                                replica.sync.instance);
}

void claim_inherited_replicas(const context& ctx) {
  const auto& data_dir = ctx.server().data_dir();
  const auto me = ctx.server().acting();
  if (!me || !supports(*me->view, feature::surviving_disks)) return;
  const auto unclaimed = find_unclaimed_replicas(data_dir, me->cluster);
  // A mark is permanent, so it must not rest on stale records.
  if (unclaimed.empty() || !ctx.server().wait_readable()) return;
  const auto me_now = ctx.server().acting();
  if (!me_now) return;
  for (const auto& replica : unclaimed) {
    if (may_claim(ctx, *me_now, replica))
      warn_on_error(claim_replica(ctx, replica),
                    "Failed to take over the replica in " + replica.store);
    else if (!replica.instance_id)
      warn_on_error(instances::mark_forgotten(replica.store),
                    "Failed to mark the replica in " + replica.store);
  }
}

status check_replica_is_obsolete(const context& ctx, const state_view& s, object_id id,
                                 const std::string& store) {
  const auto sync = instances::load_sync_manifest(store, instances::manifest_name);
  if (!sync || !supports(s, feature::surviving_disks)) return ok();
  const auto i = instance_of_sync(s, id, *sync);
  const bool has_other_record = !i && !s.referring<instance>(by_id(table::instance, id)).empty();
  if (has_other_record || id.value >= s.only<counters>().value_or(counters{}).next_object) {
    MUSTER_TRY(instances::disclaim_store(store));
    return fail(errc::refused, "the cluster's records are from before the instance was created");
  }
  if (!i) return ok();  // a user has deleted the instance
  if (i->owner == ctx.server().self() && sync->of.generation <= i->generation) return ok();
  return offer_to_owner(ctx, s, *i, *sync);
}

}  // namespace muster::replicas
