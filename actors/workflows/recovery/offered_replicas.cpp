#include "actors/workflows/recovery/offered_replicas.hpp"

#include "actors/replicas/inherited_replicas.hpp"
#include "actors/replicas/volume_replicas.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/recovery/missing_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/move_state.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/references.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/instances/replica_claims.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/owners/pool_mark.hpp"

#include <algorithm>
#include <functional>

namespace muster::workflows {

namespace {

using instances::stored_replica;

bool is_recorded_offline(const state_view& s, member_id id) {
  return s.row<member_standing>({}, {id.value}).value_or(member_standing{}).is_offline;
}

/// Returns whether the cluster needs the replica. Fills in records that the replica lacks.
bool is_instance_replica_needed(const state_view& s, member_id self, stored_replica& replica) {
  const auto rows = s.referring<instance>(by_uuid(replica.sync.instance));
  if (rows.empty()) return true;
  const auto& i = rows.front();
  if (i.head.id != replica.instance_id) {
    if (replicas::is_contained_in_recovered_instance(s, replica)) return false;
    replica.records =
        fail(errc::conflict, "it is a replica from before the instance " + in_quotes(i.name) +
                                 " was recovered or undeleted, and may have other writes");
    return true;
  }
  if (std::ranges::count(i.holders, self) != 0) return false;
  if (!replica.records) replica.records = instances::replica_records_of(s, i);
  return i.status == instance_status::error || has_lost_files(s, i) ||
         is_recorded_offline(s, i.owner);
}

bool is_volume_replica_needed(const state_view& s, member_id self, stored_replica& replica) {
  const auto& synced = replica.sync.volumes.front();
  const auto v = replicas::volume_with_id(s, synced.id);
  if (v && v->uuid == synced.uuid && !replica.records)
    replica.records = instances::replica_records_of(s, *v);
  return instances::is_forgotten(replica.store) ||
         !replicas::is_recorded_volume_replica(s, self, replica);
}

/// Returns whether a replica of the volume `row` must become a volume of its own: the volume has
/// other files, which a later sync would send over the replica, or another object has its id.
bool needs_new_volume(const state_view& s, const object& row) {
  const auto id = head_of(row).id;
  const auto v = replicas::volume_with_id(s, id.value);
  if (!v) return !s.referring<instance>(by_id(table::instance, id)).empty();
  return v->head.created_ms != head_of(row).created_ms ||
         (!has_lost_files(s, *v) && !awaits_promotion(s, *v) && !instance_with_only_copy(s, *v));
}

/// Takes the volumes that need a record of their own out of the instance's replica, and returns
/// their directories. If the instance has a record, its promotion outranks files on other members.
result<std::vector<std::string>> set_recorded_volumes_aside(const state_view& s, member_id self,
                                                            stored_replica& replica) {
  const bool has_record = !s.referring<instance>(by_uuid(replica.sync.instance)).empty();
  const auto before = replica.sync;
  std::vector<std::string> stores;
  for (const auto& row : replica.records->kept) {
    if (table_of(row) != table::volume || !needs_new_volume(s, row)) continue;
    const auto id = head_of(row).id.value;
    const auto v = replicas::volume_with_id(s, id);
    if ((has_record && v && v->head.created_ms == head_of(row).created_ms && v->owner != self) ||
        std::erase_if(replica.sync.volumes, [&](const auto& one) { return one.id == id; }) == 0)
      continue;
    MUSTER_TRY(replicas::set_volume_aside(replica.store, before, id));
    stores.push_back(instances::kept_volume_store(replica.store, id, before));
  }
  return stores;
}

/// Returns `name` if it is free, and otherwise the first free name of NAME-replica, NAME-replica2
/// and so on.
std::string free_name(const std::string& name,
                      const std::function<bool(const std::string&)>& is_taken) {
  constexpr std::size_t stem_max = 40;
  auto next = name;
  for (int n = 1; is_taken(next); ++n)
    next = name.substr(0, stem_max) + "-replica" + (n == 1 ? "" : std::to_string(n));
  return next;
}

/// Makes the disks of the instance and of its snapshots name a volume by its new name.
void rename_in_disks(const state_view& s, adopt_replica& command, const std::string& pool,
                     const std::string& old_name, const std::string& name) {
  const auto rename = [&](string_map& device) {
    if (value_in(device, "pool") != pool || volume_in(value_in(device, "source")) != old_name)
      return false;
    device["source"].replace(0, old_name.size(), name);
    return true;
  };
  if (auto* i = std::get_if<instance>(&command.value)) {
    auto devices = expand(s, *i).devices;
    for (auto& [key, device] : devices)
      if (rename(device)) i->devices[key] = device;
  }
  for (auto& row : command.kept)
    if (auto* snapshot = std::get_if<instance_snapshot>(&row))
      for (auto& [key, device] : snapshot->was.devices) rename(device);
}

/// Renames the instance and the volumes that have no record, if other objects have taken their
/// names.
void avoid_taken_names(const state_view& s, const std::string& pool, adopt_replica& command) {
  const auto rename = [&](object& row) {
    if (auto* i = std::get_if<instance>(&row); i && !s.get(key_of(row)))
      i->name = free_name(i->name, [&](const std::string& name) {
        return s.find(table::instance, i->head.project, name).has_value();
      });
    auto* v = std::get_if<volume>(&row);
    if (v == nullptr || s.get(key_of(row))) return;
    const auto old_name = v->name;
    v->name = free_name(old_name, [&](const std::string& name) {
      const auto has_name = [&](const object& other) {
        return &other != &row && table_of(other) == table::volume && name_of(other) == name;
      };
      return state::find_volume(s, v->head.project, pool, command.on, name).has_value() ||
             std::ranges::any_of(command.kept, has_name);
    });
    if (v->name != old_name) rename_in_disks(s, command, pool, old_name, v->name);
  };
  rename(command.value);
  std::ranges::for_each(command.kept, rename);
}

/// Returns the command, with the ids that the projects and pools have now.
result<adopt_replica> adoption_of(const state_view& s, member_id self,
                                  const stored_replica& replica) {
  const auto& records = *replica.records;
  // The instance or its volumes may have moved to another project since the records were stored.
  const auto moved = s.referring<instance>(by_id(table::instance, replica.instance_id));
  const auto in = !moved.empty() && moved.front().uuid == replica.sync.instance
                      ? std::optional(object_id{moved.front().head.project.value})
                      : s.find(table::project, {}, records.in.name);
  const auto pool = s.find(table::storage_pool, {}, replica.pool);
  if (!in || !pool)
    return fail(errc::refused, "Project \"" + records.in.name + "\" or storage pool \"" +
                                   replica.pool + "\" is missing");
  adopt_replica command{records.row, self, records.kept, replica.sync.received_ms};
  // After a rollback, a volume of another project may have got the id of a volume in the replica.
  auto volumes = s.all<volume>();
  std::erase_if(volumes, [&](const volume& v) {
    const auto is_same = [&](const object& row) {
      return head_of(row).id == v.head.id && head_of(row).created_ms == v.head.created_ms;
    };
    return !is_same(records.row) && std::ranges::none_of(records.kept, is_same);
  });
  const auto home_of_volume = [&](object_id id) {
    const auto known = std::ranges::find(volumes, id, [](const volume& v) { return v.head.id; });
    return known == volumes.end() ? home_of(s, {in->value}, "storage.volumes")
                                  : known->head.project;
  };
  const auto is_absent = [&](const object& row) {
    const auto* v = std::get_if<volume>(&row);
    return v && std::ranges::count(replica.sync.volumes, v->head.id.value,
                                   &instances::synced_volume::id) == 0;
  };
  std::erase_if(command.kept, is_absent);
  const auto relocate = [&](object& row) {
    if (auto* i = std::get_if<instance>(&row)) i->head.project = {in->value};
    if (auto* one = std::get_if<instance_snapshot>(&row)) one->home = {in->value};
    if (auto* one = std::get_if<volume_snapshot>(&row))
      one->home = home_of_volume(parent_of(row).id);
    if (auto* v = std::get_if<volume>(&row)) {
      v->head.project = home_of_volume(v->head.id);
      v->pool = *pool;
    }
  };
  relocate(command.value);
  // The record may be from the middle of a move, whose cleanup would delete the instance.
  if (auto* i = std::get_if<instance>(&command.value)) {
    apply_move_event(*i, move_event::abandoned);
    i->config.erase(destination_key);
  }
  std::ranges::for_each(command.kept, relocate);
  avoid_taken_names(s, replica.pool, command);
  return command;
}

status recover_beside_original(const context& ctx, const caller& by, const stored_replica& kept) {
  MUSTER_TRY(kept.records);
  const auto s = ctx.server().local_view();
  const auto command = adoption_of(*s, ctx.server().self(), kept);
  MUSTER_TRY(command);
  auto v = std::get<volume>(command->value);
  const auto home = v.head.project;
  v.head = head_of_copy(v);
  v.head.project = home;
  v.owner = ctx.server().self();
  v.depends_on = {};
  v.config.erase(kept_for_key);
  v.name = free_name(std::string(name_of(kept.records->row)), [&](const std::string& name) {
    return !s->referrers({table::volume, name}, table::volume, home).empty();
  });
  return replicas::recover_as_new_volume(ctx, by, kept, std::move(v));
}

/// Handles each disk whose volume is not in the replica, if the instance has no record. Detaches
/// the disk if a volume of that name exists, and otherwise records the volume as lost.
status settle_other_disks(const context& ctx, const caller& by, adopt_replica& command) {
  const auto s = ctx.server().local_view();
  auto* i = std::get_if<instance>(&command.value);
  if (i == nullptr || s->get(key_of(*i))) return ok();
  auto unsynced = *i;
  const auto home = home_of(*s, i->head.project, "storage.volumes");
  const auto devices = expand(*s, *i).devices;
  for (const auto& [key, device] : devices) {
    const std::string name(volume_in(value_in(device, "source")));
    if (!device.contains("pool") || name.empty()) continue;
    const bool is_synced = std::ranges::any_of(command.kept, [&](const object& row) {
      return table_of(row) == table::volume && name_of(row) == name;
    });
    const auto is_local = [&](const volume& v) {
      const auto pool = state::pool_name(*s, v);
      return pool == device.at("pool") && !is_shared_pool(*s, pool);
    };
    if (!is_synced &&
        std::ranges::none_of(s->referring<volume>({table::volume, name}, home), is_local))
      continue;
    unsynced.devices.erase(key);
    if (is_synced) continue;
    ctx.log("warning", "The instance " + in_quotes(i->name) + " is recovered without its disk " +
                           in_quotes(key) + ", because its replica lacks the volume " +
                           in_quotes(name));
    i->devices.erase(key);
    if (expand(*s, *i).devices.contains(key)) i->devices[key] = {{"type", "none"}};
  }
  return record_missing_volumes(ctx, by, unsynced);
}

status adopt_with_records(const context& ctx, const caller& by, const stored_replica& replica) {
  auto command = adoption_of(*ctx.server().local_view(), ctx.server().self(), replica);
  MUSTER_TRY(command);
  MUSTER_TRY(settle_other_disks(ctx, by, *command));
  MUSTER_TRY(ctx.submit(by, *std::move(command)));
  MUSTER_TRY(instances::unmark_forgotten(replica.store));
  return replicas::claim_replica(ctx, replica);
}

status adopt_instance_replica(const context& ctx, const caller& by, stored_replica replica) {
  const auto s = ctx.server().local_view();
  const auto self = ctx.server().self();
  // The files themselves may have been recovered by the same request.
  if (!is_instance_replica_needed(*s, self, replica)) return ok();
  MUSTER_TRY(replica.records);
  MUSTER_TRY(adoption_of(*s, self, replica));
  const auto others = s->referring<instance>(by_id(table::instance, replica.instance_id));
  if ((!others.empty() && others.front().uuid != replica.sync.instance) ||
      replicas::volume_with_id(*s, replica.instance_id.value))
    return fail(errc::conflict,
                "another instance or volume has got its id. Delete that object and "
                "try again, or copy the files from " +
                    replica.store);
  const auto aside = set_recorded_volumes_aside(*s, self, replica);
  MUSTER_TRY(aside);
  for (const auto& kept : instances::find_stored_replicas(ctx.server().data_dir(), {replica.pool}))
    if (std::ranges::contains(*aside, kept.store))
      MUSTER_TRY(recover_beside_original(ctx, by, kept));
  return adopt_with_records(ctx, by, replica);
}

}  // namespace

std::vector<stored_replica> find_offered_replicas(const state_view& s, member_id self,
                                                  const std::string& data_dir) {
  if (!supports(s, feature::surviving_disks)) return {};
  const auto uuid = s.only<cluster>().value_or(cluster{}).uuid;
  std::vector<stored_replica> all;
  for (auto& replica : instances::find_stored_replicas(data_dir, storage::own_pools(data_dir))) {
    // A former replica that is about to be discarded can have become the only copy.
    const auto lacks_files = [&](const instance& i) {
      return i.head.id == replica.instance_id && i.owner != self && has_lost_files(s, i);
    };
    if (replica.sync.cluster != uuid ||
        (instances::is_own_store(data_dir, replica.store) &&
         std::ranges::none_of(s.referring<instance>(by_uuid(replica.sync.instance)), lacks_files)))
      continue;
    if (replica.instance_id ? is_instance_replica_needed(s, self, replica)
                            : is_volume_replica_needed(s, self, replica))
      all.push_back(std::move(replica));
  }
  return all;
}

status adopt_offered_replica(const context& ctx, const caller& by, const stored_replica& offered) {
  MUSTER_TRY(offered.records);
  if (offered.instance_id) return adopt_instance_replica(ctx, by, offered);
  const auto s = ctx.server().local_view();
  // A member has one replica of a volume, so a second copy would displace the recorded copy.
  if (needs_new_volume(*s, offered.records->row) ||
      replica_on(*s, head_of(offered.records->row).id, ctx.server().self()))
    return recover_beside_original(ctx, by, offered);
  return adopt_with_records(ctx, by, offered);
}

}  // namespace muster::workflows
