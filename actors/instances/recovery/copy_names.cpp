#include "actors/instances/recovery/copy_names.hpp"

#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/references.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <ranges>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* copy_suffix_name = "/copy-suffix";

/// Returns whether the volume has been in use on another member since this record of it was stored,
/// as after a failover.
bool has_successor(const state_view& s, const volume& was) {
  const auto now = s.row<volume>(was.head.project, was.head.id);
  return now && !has_lost_files(s, *now) && now->head.created_ms == was.head.created_ms &&
         now->owner != was.owner && now->uuid != was.uuid &&
         now->head.modified_ms > was.head.modified_ms;
}

/// Returns whether the instance has continued from other files since it had these: after a
/// failover, or in a part of the records that was lost.
bool has_failed_over(const state_view& s, const lost_one& found) {
  const auto* was = std::get_if<instance>(&found.was.row);
  return was && std::ranges::any_of(s.referring<instance>(by_uuid(was->uuid)), [&](const auto& i) {
           return i.head.id == was->head.id && i.status != instance_status::error &&
                  !has_lost_files(s, i) &&
                  (std::ranges::contains(i.lost, found.who.generation) ||
                   (found.who.generation < i.generation && i.status != instance_status::creating));
         });
}

bool has_continued_elsewhere(const state_view& s, const lost_one& found) {
  return is_branch_set_aside(found) || has_failed_over(s, found);
}

/// Returns whether the volume's record lacks files, which the found files may provide.
bool is_awaited(const state_view& s, const volume& was) {
  const auto now = s.row<volume>(was.head.project, was.head.id);
  return now && now->head.created_ms == was.head.created_ms &&
         (!check_not_held(s, *now) || awaits_promotion(s, *now));
}

/// Returns the name of the project that had the volumes of the found instance.
std::string volume_project_of(const lost_one& found) {
  const auto& in = found.was.in;
  const bool has_own = units::flag(value_in(in.config, "features.storage.volumes")) == true;
  return has_own ? in.name : std::string(default_project);
}

project_id project_named(const state_view& s, const std::string& name) {
  return {s.find(table::project, {}, name).value_or(object_id{}).value};
}

/// Returns the suffix from an earlier attempt to recover the copy, unless its name has been taken.
std::optional<std::string> stored_suffix(const state_view& s, const lost_one& copy) {
  const auto suffix = storage::read_file(copy.folder + copy_suffix_name, limits::name_bytes_max);
  if (!suffix || !suffix->starts_with(failover_suffix) ||
      s.find(table::instance, project_named(s, copy.was.in.name),
             name_apart(std::string(name_of(copy.was.row)), *suffix)))
    return std::nullopt;
  return *suffix;
}

/// Returns the suffix that a found volume gets, or nothing if the volume keeps its name. Under its
/// old name, a move of the instance to this member would attach the outdated copy.
std::optional<std::string> suffix_of_volume(const state_view& s, const std::vector<lost_one>& found,
                                            const lost_one& one, const std::string& fresh) {
  const auto& v = std::get<volume>(one.was.row);
  const lost_one* copy = nullptr;
  bool is_wanted = is_awaited(s, v);
  for (const auto& user : found) {
    if (!names_volume(s, user, one)) continue;
    if (is_branch_set_aside(user)) return stored_suffix(s, user).value_or(fresh);
    if (has_failed_over(s, user))
      copy = &user;
    else
      is_wanted = true;
  }
  if (!has_successor(s, v) && (copy == nullptr || is_wanted)) return std::nullopt;
  return copy ? stored_suffix(s, *copy).value_or(fresh) : fresh;
}

/// Renames the copies in `found` with the suffix `fresh`, unless they have a stored suffix.
/// Returns nothing if a record or other files have one of the names with `fresh`.
std::optional<std::vector<lost_one>> try_suffix(const state_view& s,
                                                const std::vector<lost_one>& found,
                                                const std::string& fresh) {
  const auto has_volume = [&](const std::string& in, const volume_key& key) {
    return !state::volumes_named(s, project_named(s, in), key.pool, key.name).empty();
  };
  auto all = found;
  for (const auto& [before, one] : std::views::zip(found, all)) {
    std::optional<std::string> suffix;
    bool is_taken = false;
    if (auto* v = std::get_if<volume>(&one.was.row)) {
      suffix = suffix_of_volume(s, found, before, fresh);
      if (!suffix) continue;
      set_apart(*v, *suffix);
      is_taken = has_volume(one.was.in.name, {one.pool, v->name});
    } else if (has_continued_elsewhere(s, before)) {
      auto& i = std::get<instance>(one.was.row);
      suffix = stored_suffix(s, before).value_or(fresh);
      set_apart(i, *suffix);
      is_taken = s.find(table::instance, project_named(s, one.was.in.name), i.name).has_value();
      for (const auto& key : redirect_volumes(s, one.was, *suffix))
        is_taken = is_taken || has_volume(volume_project_of(one), key);
    }
    if (suffix != fresh) continue;
    const auto title = inventory_title(one.was.in, one.was.row);
    if (is_taken || std::ranges::any_of(found, [&](const lost_one& other) {
          return inventory_title(other.was.in, other.was.row) == title;
        }))
      return std::nullopt;
  }
  return all;
}

}  // namespace

std::string name_apart(const std::string& name, const std::string& suffix) {
  constexpr std::size_t digest_size = 6;
  const auto room = limits::name_bytes_max - 1 - suffix.size();
  if (name.size() <= room) return name + suffix;
  return name.substr(0, room - digest_size - 1) + "-" + sha256_hex(name).substr(0, digest_size) +
         suffix;
}

void set_apart(volume& v, const std::string& suffix) {
  v.name = name_apart(v.name, suffix);
  v.head.id = {};
}

void set_apart(instance& i, const std::string& suffix) {
  i.name = name_apart(i.name, suffix);
  const auto fresh = storage::read_file("/proc/sys/kernel/random/uuid");
  i.uuid = fresh ? fresh->substr(0, fresh->find('\n')) : "";
  for (auto& [name, device] : i.devices)
    for (const char* key : {"hwaddr", "ipv4.address", "ipv6.address"}) device.erase(key);
  std::erase_if(i.config, [](const auto& item) {
    return state::volatile_scope_of(item.first) == state::volatile_scope::instance_only;
  });
}

std::vector<volume_key> redirect_volumes(const state_view& s, last_record& of,
                                         const std::string& suffix) {
  const auto redirect = [&](string_map& device) -> std::optional<volume_key> {
    const auto pool = value_in(device, "pool");
    const auto source = value_in(device, "source");
    if (pool.empty() || source.empty()) return std::nullopt;
    const auto end = std::min(source.find('/'), source.size());  // a subdirectory follows
    const auto name = name_apart(source.substr(0, end), suffix);
    device["source"] = name + source.substr(end);
    return volume_key{pool, name};
  };
  std::vector<volume_key> all;
  auto& i = std::get<instance>(of.row);
  auto devices = expand(s, i).devices;
  for (auto& [name, device] : devices)
    if (auto v = redirect(device)) {
      all.push_back(*std::move(v));
      i.devices[name] = device;
    }
  // A restored snapshot must not attach the volumes of the instance that has continued.
  for (auto& snapshot : of.kept)
    for (auto& [name, device] : std::get<instance_snapshot>(snapshot).was.devices) redirect(device);
  return all;
}

std::vector<lost_one> with_copies_apart(const state_view& s, const std::vector<lost_one>& found) {
  // One suffix for all copies keeps each instance together with its volumes. The loop ends, because
  // the number of taken names is finite.
  for (int n = 1;; ++n)
    if (auto all = try_suffix(s, found, failover_suffix + (n == 1 ? "" : "-" + std::to_string(n))))
      return *std::move(all);
}

bool is_instance_copy(const lost_one& one) {
  const auto* i = std::get_if<instance>(&one.was.row);
  return i != nullptr && i->uuid != one.who.instance && i->name.contains(failover_suffix);
}

bool names_volume(const state_view& s, const lost_one& found_instance,
                  const lost_one& found_volume) {
  const auto* i = std::get_if<instance>(&found_instance.was.row);
  return i != nullptr && volume_project_of(found_instance) == found_volume.was.in.name &&
         std::ranges::any_of(expand(s, *i).devices, [&](const auto& device) {
           return value_in(device.second, "pool") == found_volume.pool &&
                  volume_in(value_in(device.second, "source")) == name_of(found_volume.was.row);
         });
}

status store_copy_suffix(const lost_one& copy) {
  const auto& name = std::get<instance>(copy.was.row).name;
  return storage::write_file_durably(copy.folder + copy_suffix_name,
                                     name.substr(name.rfind(failover_suffix)));
}

void forget_copy_suffix(const std::string& directory) {
  ::unlink((directory + copy_suffix_name).c_str());
}

}  // namespace muster::instances
