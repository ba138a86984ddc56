#include "actors/state/volumes.hpp"

#include "actors/state/lifecycle.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>

namespace muster::state {

namespace {

bool names(const device_map& devices, std::string_view pool, const volume& v) {
  return std::any_of(devices.begin(), devices.end(), [&](const auto& device) {
    const auto& settings = device.second;
    return value_in(settings, "type") == "disk" && value_in(settings, "pool") == pool &&
           volume_in(value_in(settings, "source")) == v.name;
  });
}

}  // namespace

std::vector<volume> volumes_named(const state_view& s, project_id home, std::string_view pool,
                                  std::string_view name) {
  std::vector<volume> all;
  const auto in = s.find(table::storage_pool, {}, pool);
  if (!in) return all;
  for (auto& v : s.referring<volume>({table::volume, std::string(volume_in(name))}, home))
    if (v.pool == *in) all.push_back(std::move(v));
  return all;
}

std::optional<volume> find_volume(const state_view& s, project_id home, std::string_view pool,
                                  member_id owner, std::string_view name) {
  for (auto& v : volumes_named(s, home, pool, name))
    if (is_usable_on(s, v, owner)) return std::move(v);
  return std::nullopt;
}

std::string pool_name(const state_view& s, const volume& v) {
  const auto row = s.get({table::storage_pool, {}, v.pool});
  return row ? std::get<storage_pool>(*row).name : std::string{};
}

std::vector<object> users_of_volume(const state_view& s, const volume& v) {
  std::vector<object> all;
  const auto pool = pool_name(s, v);
  const auto home = [&](project_id of) { return home_of(s, of, "storage.volumes"); };
  const auto place = by_place(pool, v.name);
  for (auto& i : s.referring<instance>(place))
    if (is_usable_on(s, v, i.owner) && names(i.devices, pool, v) &&
        home(i.head.project) == v.head.project)
      all.emplace_back(std::move(i));
  for (auto& p : s.referring<profile>(place))
    if (names(p.devices, pool, v) && home(p.head.project) == v.head.project)
      all.emplace_back(std::move(p));
  return all;
}

std::vector<row_key> users_that_run(const state_view& s, const volume& v, const runs_now& runs) {
  std::vector<row_key> all;
  const auto pool = pool_name(s, v);
  const auto level = s.only<cluster>().value_or(cluster{}).level;
  const auto is_up = [&](const instance& i) {
    const bool was_seen =
        i.status == instance_status::running || i.status == instance_status::frozen;
    return i.wanted != power::stopped || (was_seen && level >= levels::third) ||
           (runs && runs(i.head.id));
  };
  const auto look = [&](const instance& i) {
    if (is_usable_on(s, v, i.owner) && is_up(i) &&
        home_of(s, i.head.project, "storage.volumes") == v.head.project &&
        names(expand(s, i).devices, pool, v) &&
        std::find(all.begin(), all.end(), key_of(i)) == all.end())
      all.push_back(key_of(i));
  };
  each_user_of(s, by_place(pool, v.name), look);
  return all;
}

bool is_unused_namesake(const state_view& s, const volume& v) {
  const auto pool = pool_name(s, v);
  if (!supports(s, feature::volume_identities) ||
      volumes_named(s, v.head.project, pool, v.name).size() < 2)
    return false;
  bool is_used = false;
  each_user_of(s, by_place(pool, v.name), [&](const instance& i) {
    is_used = is_used || (i.owner == v.owner && names(expand(s, i).devices, pool, v) &&
                          home_of(s, i.head.project, "storage.volumes") == v.head.project);
  });
  return !is_used;
}

status check_at_rest(const state_view& s, const volume& v, const runs_now& runs) {
  if (users_that_run(s, v, runs).empty()) return ok();
  return fail(errc::bad_request,  // unnamed: it may be in a project that the caller cannot see
              "The storage volume is used by a running instance: stop it first");
}

namespace {

const device_map* devices_of(const object* row) {
  const auto* i = row ? std::get_if<instance>(row) : nullptr;
  const auto* p = row ? std::get_if<profile>(row) : nullptr;
  return i ? &i->devices : p ? &p->devices : nullptr;
}

}  // namespace

status check_disks(const state_view& s, const object* before, const object& next) {
  if (auto good = check_dependent_disks(s, before, next); !good) return good;
  const auto* devices = devices_of(&next);
  const auto* had = devices_of(before);
  if (!devices || (had && *had == *devices)) return ok();
  const auto* i = std::get_if<instance>(&next);
  if (const auto root = root_pool_of(*devices); !root.empty() && is_concurrent_pool(s, root))
    return fail(errc::bad_request,
                "Storage pool " + in_quotes(root) +
                    " holds only custom volumes: choose another pool for the root disk");
  const auto home = home_of(s, head_of(next).project, "storage.volumes");
  for (const auto& [name, device] : *devices) {
    if (value_in(device, "type") != "disk" || value_in(device, "source").empty()) continue;
    const bool is_for_machines = s.only<cluster>().value_or(cluster{}).level >= levels::fifth &&
                                 (i ? is_machine(*i) : value_in(device, "path").empty());
    for (const auto& v :
         volumes_named(s, home, value_in(device, "pool"), value_in(device, "source"))) {
      if ((!i || i->owner == v.owner) && !v.content.empty() && !is_for_machines)
        return fail(errc::bad_request,
                    "The storage volume \"" + v.name + "\" of device \"" + name +
                        "\" is a block or ISO volume: containers only support file system volumes");
      if ((!i || i->owner == v.owner) && !server_key_of(s, v).empty())
        return fail(errc::bad_request, "The storage volume \"" + v.name + "\" of device \"" + name +
                                           "\" is used by Incus itself");
    }
  }
  return ok();
}

std::string server_key_of(const state_view& s, const volume& v) {
  const auto owner = s.row<member>({}, {v.owner.value});
  if (!owner || project_name(s, v.head.project) != default_project) return {};
  for (const auto key : volume_keys)
    if (value_in(owner->own_config, std::string(key)) == pool_name(s, v) + "/" + v.name)
      return std::string(key);
  return {};
}

result<volume> volume_for_server(const state_view& s, member_id owner, std::string_view value) {
  const auto slash = std::min(value.find('/'), value.size());
  const auto pool = value.substr(0, slash);
  const auto name = value.substr(std::min(slash + 1, value.size()));
  if (!s.find(table::storage_pool, {}, pool))
    return fail(errc::not_found,
                "Unable to load storage pool " + in_quotes(pool) + ": Storage pool not found");
  if (is_shared_pool(s, std::string(pool)))
    return fail(errc::bad_request,
                "Storage pool " + in_quotes(pool) +
                    " is shared, and its outage would block the server: choose a local pool");
  const auto home = s.find(table::project, {}, default_project);
  auto v = find_volume(s, home ? project_id{home->value} : project_id{}, pool, owner, name);
  if (!v)
    return fail(errc::not_found,
                "Unable to load storage volume " + in_quotes(name) + ": Storage volume not found");
  if (!s.all<volume_snapshot>(project_id{v->head.id.value}).empty())
    return fail(errc::bad_request, "Storage volumes for use by Incus itself cannot have snapshots");
  return *std::move(v);
}

status check_dependent_config(const volume& v) {
  for (const auto& [key, value] : v.config)
    if (!value.empty() && key.starts_with("snapshots."))
      return fail(errc::bad_request, "The dependent volume " + in_quotes(v.name) +
                                         " cannot have the key " + key +
                                         ": set that key on its instance instead");
  return ok();
}

std::string description_for(const instance_snapshot& of) {
  return "Taken with instance snapshot " + of.uuid;
}

status check_can_become_dependent(const state_view& s, const instance& i, const volume& v) {
  for (const auto& one : s.all<volume_snapshot>(within(v)))
    if (const auto with = s.by_name<instance_snapshot>(within(i), one.name);
        !with || one.description != description_for(*with))
      return fail(errc::bad_request, "Cannot attach volume with snapshots as dependent: " +
                                         in_quotes(v.name + "/" + one.name) +
                                         " was not taken with this instance. Copy the volume with "
                                         "--volume-only, or delete that snapshot");
  return ok();
}

namespace {

/// Returns why the disk `name` cannot be dependent, or an empty text.
std::string dependent_disk_obstacle(const state_view& s, const instance& i,
                                    const std::string& name) {
  if (s.only<cluster>().value_or(cluster{}).level < levels::sixth)
    return "upgrade all cluster members first";
  if (home_of(s, i.head.project, "storage.volumes") != i.head.project)
    return "the project needs features.storage.volumes";
  if (name.find('/') != name.npos || name.starts_with('.') || name.starts_with("virtual-machine") ||
      name == "container" || name == "snapshots" || name == "index.yaml")
    return "its name cannot be a directory in a backup; choose another device name";
  const auto all = volumes_of_dependent_disks(s, i);
  const auto own = all.find(name);
  if (own == all.end() || own->second.row.content == "iso")
    return "its source must be a custom volume on the instance's member, and no ISO or CephFS "
           "volume";
  for (const auto& [other, v] : all)
    if (other != name && v.row.head.id == own->second.row.head.id)
      return "the dependent disk " + in_quotes(other) + " has the same volume";
  for (const auto& user : users_of_volume(s, own->second.row))
    if (head_of(user).id != i.head.id)
      return "detach its volume from other instances and profiles first";
  return {};
}

/// Refuses a device whose volume depends on another instance than `user`, which is null for a
/// profile.
status check_not_owned(const state_view& s, project_id project, const instance* user,
                       const string_map& device) {
  const auto source = value_in(device, "source");
  if (source.empty()) return ok();
  for (const auto& v :
       volumes_named(s, home_of(s, project, "storage.volumes"), value_in(device, "pool"), source))
    if (const auto owner = instance_owning(s, v);
        owner && (!user || (user->owner == v.owner && user->head.id != owner->head.id)))
      return fail(
          errc::bad_request,
          "Storage volume " + in_quotes(v.name) +
              " depends on another instance: unset \"dependent\" on that instance's disk first");
  return ok();
}

}  // namespace

status check_dependent_disks(const state_view& s, const object* before, const object& next) {
  const auto* devices = devices_of(&next);
  const auto* had = devices_of(before);
  if (!devices) return ok();
  const auto* i = std::get_if<instance>(&next);
  for (const auto& [name, device] : *devices) {
    if (had && had->contains(name) && had->at(name) == device) continue;
    if (auto free = check_not_owned(s, head_of(next).project, i, device); !free) return free;
    if (!is_dependent_disk(device)) continue;
    const auto why =
        i ? dependent_disk_obstacle(s, *i, name) : "add it to an instance instead of a profile";
    if (!i || !why.empty())
      return fail(errc::bad_request,
                  "The disk " + in_quotes(name) + " cannot be dependent: " + why);
    const auto v = volumes_of_dependent_disks(s, *i).at(name).row;
    auto good = check_dependent_config(v);
    // A new instance may arrive with its snapshots, and with those of its volumes.
    if (good && before && !instance_owning(s, v)) good = check_can_become_dependent(s, *i, v);
    if (!good) return good;
  }
  return ok();
}

std::vector<volume_snapshot> dependent_snapshots_of(const state_view& s, const object& row) {
  std::vector<volume_snapshot> all;
  const auto parent =
      std::holds_alternative<instance_snapshot>(row) ? s.get(parent_of(row)) : nullptr;
  if (!parent) return all;
  for (const auto& [device, v] : dependent_volumes_of(s, std::get<instance>(*parent)))
    if (auto one = s.by_name<volume_snapshot>(within(v.row), name_of(row)))
      all.push_back(*std::move(one));
  return all;
}

std::vector<volume> volumes_deleted_with(const state_view& s, const instance& i) {
  std::vector<volume> all;
  if (i.status == instance_status::creating) return all;
  for (const auto& [device, v] : dependent_volumes_of(s, i))
    if (!v.is_shared) all.push_back(v.row);
  return all;
}

std::string located_path_of(const state_view& s, const volume& v) {
  auto url = path_of(s, v);
  const auto owner = s.row<member>({}, {v.owner.value});
  if (owner && s.only<cluster>().value_or(cluster{}).enabled && !is_shared_pool(s, pool_name(s, v)))
    url += (url.find('?') == url.npos ? "?target=" : "&target=") +
           text_rules::percent_encode(owner->name);
  return url;
}

}  // namespace muster::state
