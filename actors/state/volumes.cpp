#include "actors/state/volumes.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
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

}  // namespace muster::state
