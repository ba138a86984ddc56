#include "actors/state/references/kept_instances.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/references.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Returns the members that hold a replica of the instance and can become its owner in place of the
/// member `gone`. Members with a current replica come first, and among them those that have no
/// volume with the same name as one of the instance's volumes.
std::vector<member> surviving_replica_members(const state_view& s, const instance& i,
                                              member_id gone) {
  const auto volumes = volumes_of(s, i);
  std::vector<member> all;
  for (const auto id : i.holders)
    if (const auto m = s.row<member>({}, {id.value}); m && id != gone)
      all.insert(std::ranges::count(i.seeded, id) != 0 ? all.begin() : all.end(), *m);
  std::ranges::stable_sort(all, {}, [&](const member& m) {
    const auto is_taken = [&](const attached_volume& v) {
      return has_volume_with_same_name(s, v.row, m.id());
    };
    return std::pair(std::ranges::count(i.seeded, m.id()) == 0,
                     std::ranges::any_of(volumes, is_taken));
  });
  return all;
}

/// Renames the volume to NAME-1, NAME-2 and so on until its name is free on the member `on`, and
/// changes the instance's devices to match. Replicas refer to volumes by id.
void rename_if_taken(const state_view& s, instance& i, attached_volume& v, member_id on) {
  const auto former = v.row.name;
  for (unsigned n = 1; has_volume_with_same_name(s, v.row, on); ++n) {
    const auto suffix = "-" + std::to_string(n);
    v.row.name = former.substr(0, limits::name_bytes_max - 1 - suffix.size()) + suffix;
  }
  if (v.row.name == former) return;
  const auto devices = expand(s, i).devices;
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    if (value_in(device, "pool") != v.pool || volume_in(source) != former) continue;
    i.devices[name] = device;
    i.devices[name]["source"] = v.row.name + source.substr(former.size());
  }
}

void keep_for_promotion(transaction& tx, instance i, const member& gone, member_id stand_in) {
  for (auto& v : awaits_promotion(i) ? kept_volumes_of(tx, i) : volumes_of(tx, i)) {
    if (v.is_shared) continue;  // no replica contains a shared volume
    rename_if_taken(tx, i, v, stand_in);
    v.row.owner = stand_in;
    v.row.config[kept_for_key] = std::to_string(i.head.id.value);
    tx.put(v.row);
  }
  for (auto& stored : tx.all<backup>(project_id{i.head.id.value})) {
    if (stored.stored_on) continue;
    stored.stored_on = gone.id();
    tx.put(stored);
  }
  i.owner = stand_in;
  i.status = instance_status::error;
  i.wanted = i.resume = power::stopped;
  i.config.erase(was_running_key);
  tx.put(i);
}

}  // namespace

std::string keep_replicated_instances(transaction& tx, const member& gone) {
  std::string kept;
  if (tx.level() < levels::sixth) return kept;
  for (const auto& i : tx.referring<instance>(by_id(table::member, gone.id()))) {
    const auto members = surviving_replica_members(tx, i, gone.id());
    if (members.empty()) continue;
    keep_for_promotion(tx, i, gone, members.front().id());
    std::string names;
    for (const auto& m : members) names += (names.empty() ? "" : ", ") + m.name;
    const auto in = project_name(tx, i.head.project);
    const bool is_complete = std::ranges::count(i.seeded, members.front().id()) != 0;
    raise(
        tx,
        {promotion_awaited,
         {},
         key_of(i),
         "Its server, " + gone.name + ", was removed or replaced. " +
             (is_complete ? "The replicas on " + names + " are kept"
                          : "No sync had completed, but " + names + " may have an older replica") +
             ": see \"muster replica list\" and \"muster replica promote\". If that server joins "
             "again with its disk, \"incus admin recover\" on it restores the newest files",
         severity::high});
    kept += (kept.empty() ? "" : ", ") + in + "/" + i.name;
  }
  return kept;
}

}  // namespace muster::state
