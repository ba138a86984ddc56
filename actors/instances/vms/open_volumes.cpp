#include "actors/instances/vms/open_volumes.hpp"

#include "actors/instances/instances_actor.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

std::string directory_of_volume(const state_view& s, const volume& v, const std::string& data_dir) {
  return volumes::place{data_dir, state::pool_name(s, v), v.uuid}.directory();
}

}  // namespace

std::vector<attached_volume> lingering_volumes(const state_view& s, const instance& i,
                                               const std::string& data_dir) {
  std::vector<attached_volume> found;
  if (!is_machine(i)) return found;
  const auto c = container_of(s, i, data_dir);
  const auto has = running_hardware(c).value_or(hardware{});
  for (const auto& [name, one] : has.devices) {
    const auto directory = value_in(one.attributes, one.kind() == "share" ? "directory" : "volume");
    if (directory.empty() || one.is_read_only() ||
        std::ranges::count(c.disks, directory, &disk::directory) != 0)
      continue;
    for (const auto& v : s.all<volume>(home_of(s, i.head.project, "storage.volumes")))
      if (v.owner == i.owner && directory_of_volume(s, v, data_dir) == directory)
        found.push_back({v, state::pool_name(s, v)});
  }
  return found;
}

std::vector<instance> vms_with_open(const state_view& s, const volume& v,
                                    const std::string& data_dir) {
  const auto directory = directory_of_volume(s, v, data_dir);
  auto all = s.referring<instance>(by_id(table::member, v.owner));
  std::erase_if(all, [&](const instance& i) {
    return !is_machine(i) || !has_open(container_of(s, i, data_dir), directory);
  });
  return all;
}

}  // namespace muster::instances::vms
