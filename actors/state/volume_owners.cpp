#include "actors/state/volume_owners.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/row_scopes.hpp"

#include <algorithm>
#include <utility>

namespace muster::state {

namespace {

void set_owner(transaction& tx, volume v, object_id instance_id) {
  if (std::exchange(v.depends_on, instance_id) != instance_id) tx.put(std::move(v));
}

/// Returns whether a dependent disk of the instance has the pool and the name of this volume.
bool has_dependent_disk_for(const instance* i, const attached_volume& v) {
  return i != nullptr && std::ranges::any_of(i->devices, [&](const auto& named) {
           const auto& device = named.second;
           return is_dependent_disk(device) && value_in(device, "pool") == v.pool &&
                  volume_in(value_in(device, "source")) == v.row.name;
         });
}

}  // namespace

void record_volume_owners(transaction& tx, const instance* before, instance& next,
                          device_source source) {
  const auto new_volumes = std::exchange(next.new_volumes, {});
  if (!supports(tx.level(), feature::volume_owners)) return;
  if (before != nullptr)
    for (const auto& [device, v] : dependent_volumes_of(tx, *before))
      if (!has_dependent_disk_for(&next, v)) set_owner(tx, v.row, {});
  for (const auto& [device, v] : volumes_of_dependent_disks(tx, next)) {
    const bool may_take = has_dependent_disk_for(before, v) ? v.row.depends_on == next.head.id
                                                            : source == device_source::request;
    if (may_take || std::ranges::count(new_volumes, v.row.uuid) != 0)
      set_owner(tx, v.row, next.head.id);
    else
      next.devices.at(device).erase(dependent_key);
  }
}

void forget_volume_owner(transaction& tx, const instance& gone) {
  for (const auto& [device, v] : dependent_volumes_of(tx, gone)) set_owner(tx, v.row, {});
}

status check_owns_volumes(const state_view& s, const instance& before, const instance& next) {
  if (!supports(s, feature::volume_owners)) return ok();
  for (const auto& [device, v] : volumes_of_dependent_disks(s, next))
    if (has_dependent_disk_for(&before, v) && v.row.depends_on != before.head.id)
      return fail(errc::bad_request,
                  "The dependent volume of the disk " + in_quotes(device) +
                      " was lost, and the present volume " + in_quotes(v.row.name) +
                      " does not depend on the instance. Unset the disk's key \"dependent\" first. "
                      "To make that volume dependent, set the key again afterwards");
  return ok();
}

void link_volume_snapshots(transaction& tx, const instance& created) {
  if (!supports(tx.level(), feature::volume_owners)) return;
  for (const auto& snapshot : tx.all<instance_snapshot>(within(created)))
    for (auto& one : dependent_snapshots_of(tx, snapshot))
      if (one.description.starts_with(description_for({}))) {
        one.description = description_for(snapshot);
        tx.put(one);
      }
}

void migrate_volume_owners(transaction& tx) {
  for (const auto& i : tx.all<instance>())
    for (const auto& [device, v] : volumes_of_dependent_disks(tx, i))
      if (!v.row.depends_on) set_owner(tx, v.row, i.head.id);
}

void add_new_volume(const state_view& s, instance& i, const volume& v) {
  if (supports(s, feature::volume_owners)) i.new_volumes.push_back(v.uuid);
}

std::vector<std::string> release_volumes(
    const state_view& s, instance& i, const std::function<bool(const volume&)>& stays_dependent) {
  std::vector<std::string> released;
  for (const auto& [device, v] : volumes_of_dependent_disks(s, i)) {
    if (stays_dependent(v.row)) {
      add_new_volume(s, i, v.row);
      continue;
    }
    i.devices.at(device).erase(dependent_key);
    released.push_back(v.row.name);
  }
  return released;
}

bool depends_on(const state_view& s, const volume& v, object_id instance_id) {
  const auto owner = instance_owning(s, v);
  return owner && owner->head.id == instance_id;
}

void keep_volumes_released(const state_view& s, instance& restored) {
  if (!supports(s, feature::volume_owners)) return;
  for (const auto& [device, v] : volumes_of_dependent_disks(s, restored))
    if (!depends_on(s, v.row, restored.head.id)) restored.devices.at(device).erase(dependent_key);
}

}  // namespace muster::state
