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
  const auto v = replicas::volume_with_id(s, replica.sync.volumes.front().id);
  if (!v) return true;
  if (!replica.records) replica.records = instances::replica_records_of(s, *v);
  const bool lacks_files =
      !check_not_held(s, *v) || awaits_promotion(s, *v) || is_recorded_offline(s, v->owner);
  if (lacks_files && !replica_on(s, v->head.id, self)) return true;
  if (!instances::is_forgotten(replica.store)) return false;
  const auto name = in_quotes(name_of(replica.records->row));
  replica.records = fail(errc::conflict,
                         "it is a replica of the storage volume " + name +
                             " from a time that the records have lost, and may have later writes");
  return true;
}

/// Takes the volumes out of the instance's replica that its promotion must not replace: those whose
/// ids other volumes have got, and those that have other files. Files on another member count only
/// if the instance has no record, because a promotion otherwise outranks them.
status set_recorded_volumes_aside(const state_view& s, member_id self, stored_replica& replica) {
  if (!replica.instance_id) return ok();
  const bool has_record = !s.referring<instance>(by_uuid(replica.sync.instance)).empty();
  const auto before = replica.sync;
  for (const auto& row : replica.records->kept) {
    const auto id = head_of(row).id.value;
    const auto v = table_of(row) == table::volume ? replicas::volume_with_id(s, id) : std::nullopt;
    if (!v) continue;
    const bool has_files =
        !has_lost_files(s, *v) && !awaits_promotion(s, *v) && !instance_with_only_copy(s, *v);
    if (v->head.created_ms == head_of(row).created_ms &&
        (!has_files || (has_record && v->owner != self)))
      continue;
    if (std::erase_if(replica.sync.volumes, [&](const auto& one) { return one.id == id; }) != 0)
      MUSTER_TRY(replicas::set_volume_aside(replica.store, before, id));
  }
  return ok();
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
  const auto volumes = s.all<volume>();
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
  const auto has_lost_its_id = [&](const object& row) {
    return std::ranges::any_of(volumes, [&](const volume& v) {
      return table_of(row) == table::volume && v.head.id == head_of(row).id &&
             v.head.created_ms != head_of(row).created_ms;
    });
  };
  if (has_lost_its_id(command.value) || std::ranges::any_of(command.kept, has_lost_its_id))
    return fail(errc::conflict, "another storage volume has got the id of a volume in " +
                                    replica.store + ": copy its files by hand");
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
  const auto s = ctx.server().local_view();
  auto replica = offered;
  // The files themselves may have been recovered by the same request.
  if (auto again = replica; replica.instance_id) {
    if (!is_instance_replica_needed(*s, ctx.server().self(), again)) return ok();
    MUSTER_TRY(again.records);
  }
  MUSTER_TRY(set_recorded_volumes_aside(*s, ctx.server().self(), replica));
  auto command = adoption_of(*s, ctx.server().self(), replica);
  MUSTER_TRY(command);
  if (auto* i = std::get_if<instance>(&command->value); i && !s->get(key_of(*i))) {
    auto unsynced = *i;
    for (const auto& row : command->kept)
      std::erase_if(unsynced.devices, [&](const auto& device) {
        return table_of(row) == table::volume &&
               volume_in(value_in(device.second, "source")) == name_of(row);
      });
    MUSTER_TRY(record_missing_volumes(ctx, by, unsynced));
  }
  MUSTER_TRY(ctx.submit(by, *std::move(command)));
  MUSTER_TRY(instances::unmark_forgotten(replica.store));
  return instances::claim_store(ctx.server().data_dir(), replica.store, replica.sync.cluster,
                                replica.sync.instance);
}

}  // namespace muster::workflows
