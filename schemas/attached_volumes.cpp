#include "schemas/attached_volumes.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>
#include <charconv>

namespace muster {

namespace {

/// The pool name and the volume name of a custom volume.
using volume_reference = std::pair<std::string, std::string>;

/// Returns the custom volumes that the disk devices refer to, each once. A device's source may name
/// a subdirectory: "VOLUME/DIRECTORY".
std::vector<volume_reference> volume_references_in(const device_map& devices) {
  std::vector<volume_reference> all;
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    volume_reference at{value_in(device, "pool"), source.substr(0, source.find('/'))};
    if (value_in(device, "type") == "disk" && !at.first.empty() && !at.second.empty() &&
        std::find(all.begin(), all.end(), at) == all.end())
      all.push_back(std::move(at));
  }
  return all;
}

/// Returns all volumes with this name and pool: each member may have one.
std::vector<volume> volumes_with_same_name(const state_view& s, project_id home,
                                           const std::string& pool, const std::string& name) {
  const auto in = s.find(table::storage_pool, {}, pool);
  auto all = s.referring<volume>({table::volume, name}, home);
  std::erase_if(all, [&](const volume& v) { return !in || v.pool != *in; });
  return all;
}

bool has_other_users(const state_view& s, const instance& i, project_id home,
                     const volume_reference& at) {
  bool has = false;
  each_user_of(s, by_place(at.first, at.second), [&](const instance& other) {
    if (has || other.head.id == i.head.id || other.owner != i.owner ||
        home_of(s, other.head.project, "storage.volumes") != home)
      return;
    const auto places = volume_references_in(expand(s, other).devices);
    has = std::find(places.begin(), places.end(), at) != places.end();
  });
  return has;
}

}  // namespace

std::vector<attached_volume> volumes_of(const state_view& s, const instance& i) {
  std::vector<attached_volume> all;
  const auto home = home_of(s, i.head.project, "storage.volumes");
  for (const auto& at : volume_references_in(expand(s, i).devices))
    for (auto& v : volumes_with_same_name(s, home, at.first, at.second)) {
      const auto kept = instance_with_only_copy(s, v);
      // A volume that all members can use does not follow any instance.
      if (v.owner == i.owner && !is_concurrent_pool(s, at.first) &&
          (!kept || kept->head.id == i.head.id))
        all.push_back({std::move(v), at.first, !kept && has_other_users(s, i, home, at)});
    }
  return all;
}

std::optional<instance> instance_with_only_copy(const state_view& s, const volume& v) {
  const auto text = value_in(v.config, kept_for_key);
  object_id id;
  if (std::from_chars(text.data(), text.data() + text.size(), id.value).ec != std::errc{})
    return std::nullopt;
  for (auto& i : s.referring<instance>(by_id(table::instance, id)))
    if (awaits_promotion(i) && i.owner == v.owner &&
        home_of(s, i.head.project, "storage.volumes") == v.head.project)
      return std::move(i);
  return std::nullopt;
}

std::vector<attached_volume> kept_volumes_of(const state_view& s, const instance& i) {
  auto all = awaits_promotion(i) ? volumes_of(s, i) : std::vector<attached_volume>{};
  std::erase_if(all, [&](const attached_volume& v) {
    return value_in(v.row.config, kept_for_key) != std::to_string(i.head.id.value);
  });
  return all;
}

std::string volume_move_obstacle(const attached_volume& v, const std::string& root_pool) {
  const auto its = "its storage volume \"" + v.row.name + "\" ";
  if (v.is_shared) return its + "is also attached to another instance";
  if (v.pool != root_pool)
    return its + "is in the storage pool \"" + v.pool + "\", and its root disk in \"" + root_pool +
           "\"";
  return {};
}

bool has_volume_with_same_name(const state_view& s, const volume& v, member_id on) {
  const auto in = s.row<storage_pool>({}, v.pool);
  const auto all = volumes_with_same_name(s, v.head.project, in ? in->name : std::string{}, v.name);
  return std::any_of(all.begin(), all.end(), [&](const volume& one) { return one.owner == on; });
}

std::string volume_swap_obstacle(const state_view& s, const instance& i, member_id to) {
  // A copy that is on its way to its first member has not written to any volume.
  if (!supports(s, feature::volume_identities) || !i.head.id || to == i.owner ||
      i.config.contains(destination_key))
    return {};
  const auto devices = expand(s, i).devices;
  const auto is_marked = [](const volume& v) {
    return units::is_true(value_in(v.config, interchangeable_key));
  };
  for (const auto& v : volumes_of(s, i)) {
    const auto writes = [&](const auto& named) {
      const auto& device = named.second;
      return value_in(device, "pool") == v.pool && !units::is_true(value_in(device, "readonly")) &&
             volume_in(value_in(device, "source")) == v.row.name;
    };
    if (v.row.content == "iso" || std::ranges::none_of(devices, writes)) continue;
    for (const auto& other : volumes_with_same_name(s, v.row.head.project, v.pool, v.row.name))
      if (other.owner == to && !(is_marked(v.row) && is_marked(other)))
        return "it has another storage volume named " + in_quotes(v.row.name) +
               ", without the instance's data: rename one of the two, or set " +
               interchangeable_key + "=true on both";
  }
  return {};
}

bool is_dependent_disk(const string_map& device) {
  return value_in(device, "type") == "disk" && units::is_true(value_in(device, dependent_key));
}

device_map dependent_disks_in(device_map devices) {
  std::erase_if(devices, [](const auto& device) { return !is_dependent_disk(device.second); });
  return devices;
}

std::map<std::string, attached_volume> volumes_of_dependent_disks(const state_view& s,
                                                                  const instance& i) {
  std::map<std::string, attached_volume> all;
  for (const auto& [name, device] : i.devices)
    if (is_dependent_disk(device))
      for (auto& v : volumes_of(s, i))
        if (v.pool == value_in(device, "pool") &&
            v.row.name == volume_in(value_in(device, "source")))
          all.emplace(name, std::move(v));
  return all;
}

std::map<std::string, attached_volume> dependent_volumes_of(const state_view& s,
                                                            const instance& i) {
  auto all = volumes_of_dependent_disks(s, i);
  if (!all.empty() && supports(s, feature::volume_owners))
    std::erase_if(all, [&](const auto& named) {
      return !i.head.id || named.second.row.depends_on != i.head.id;
    });
  return all;
}

std::optional<instance> instance_owning(const state_view& s, const volume& v) {
  const auto pool = s.row<storage_pool>({}, v.pool);
  if (!pool) return std::nullopt;
  for (const auto& i : s.referring<instance>(by_place(pool->name, v.name), v.head.project))
    for (const auto& [device, own] : dependent_volumes_of(s, i))
      if (own.row.head.id == v.head.id) return i;
  return std::nullopt;
}

}  // namespace muster
