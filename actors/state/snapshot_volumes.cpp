#include "actors/state/snapshot_volumes.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Returns the volumes that the devices name on the instance's member.
std::vector<volume> named_volumes(const state_view& s, const instance& i,
                                  const device_map& devices) {
  std::vector<volume> all;
  const auto home = home_of(s, i.head.project, "storage.volumes");
  for (const auto& [name, device] : devices)
    if (const auto source = value_in(device, "source"); !source.empty())
      if (auto v = find_volume(s, home, value_in(device, "pool"), i.owner, source))
        all.push_back(*std::move(v));
  return all;
}

bool contains_volume(const std::vector<volume>& all, const volume& v) {
  return std::ranges::any_of(all, [&](const volume& one) { return one.head.id == v.head.id; });
}

/// @param v a volume that one of the snapshot's devices names now
bool was_taken_with(const instance_snapshot& snapshot, const volume& v) {
  // Snapshots of earlier releases have no ids.
  return snapshot.volumes.empty() ? v.head.created_ms <= snapshot.head.created_ms
                                  : std::ranges::count(snapshot.volumes, v.head.id.value) != 0;
}

std::optional<instance> instance_of(const state_view& s, const instance_snapshot& snapshot) {
  return s.row<instance>(snapshot.home, {snapshot.head.project.value});
}

}  // namespace

void bind_snapshot_volumes(const state_view& s, object& row) {
  auto* snapshot = std::get_if<instance_snapshot>(&row);
  if (!snapshot || !supports(s, feature::volume_identities)) return;
  snapshot->volumes.clear();
  if (const auto i = instance_of(s, *snapshot))
    for (const auto& v : named_volumes(s, *i, snapshot->was.devices))
      snapshot->volumes.push_back(v.head.id.value);
}

std::vector<instance_snapshot> snapshots_taken_with(const state_view& s, const volume& v) {
  auto all = s.all<instance_snapshot>();
  std::erase_if(all, [&](const instance_snapshot& snapshot) {
    if (!was_taken_with(snapshot, v)) return true;
    if (!snapshot.volumes.empty()) return false;
    const auto i = instance_of(s, snapshot);
    return !i || !contains_volume(named_volumes(s, *i, snapshot.was.devices), v);
  });
  return all;
}

status check_snapshot_volumes(const state_view& s, const instance& i,
                              const instance_snapshot& snapshot) {
  if (!supports(s, feature::volume_identities)) return ok();
  const auto attached = named_volumes(s, i, expand(s, i).devices);
  for (const auto& v : named_volumes(s, i, snapshot.was.devices))
    if (!was_taken_with(snapshot, v) && !contains_volume(attached, v))
      return fail(errc::bad_request,
                  "Cannot restore the snapshot " + in_quotes(snapshot.name) +
                      ": it was taken with another storage volume named " + in_quotes(v.name) +
                      ". Restore with --diskonly, or attach the present volume first");
  return ok();
}

}  // namespace muster::state
