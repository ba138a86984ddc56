#include "http/resources/instances/disk_usage.hpp"

#include "actors/host/limits/disk_size.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

namespace {

disk_state tracked_state(const storage::counted_bytes& use) {
  return {static_cast<std::int64_t>(use.used), use.most};
}

disk_state root_disk_state(instances::container c, const device_map::value_type& root) {
  if (c.is_machine()) {
    const auto file = instances::vms::root_disk_size(c);
    if (file) return tracked_state({file->allocated, file->total});
    return {-1, instances::vms::root_bytes_of({root})};
  }
  c.disks.clear();
  const auto tracked = instances::disk_uses(c, {root});
  return tracked.empty() ? disk_state{-1, instances::root_quota_of(c)}
                         : tracked_state(tracked.begin()->second);
}

}  // namespace

disk_state state_of_volume(const state_view& s, const volume& v, const std::string& data_dir) {
  const volumes::place place{data_dir, state::pool_name(s, v), v.uuid};
  const auto size = units::bytes(value_in(v.config, "size")).value_or(0);
  if (v.content.empty()) {
    const auto tracked = storage::bytes_in(place.directory());
    return tracked ? tracked_state(*tracked) : disk_state{-1, size};
  }
  const auto used = storage::disk_usage(place.directory());
  return used ? tracked_state({*used, size}) : disk_state{-1, size};
}

std::map<std::string, disk_state> states_of_disks(const state_view& s, const instance& i,
                                                  const instances::container& c) {
  std::map<std::string, disk_state> all;
  const auto devices = expand(s, i).devices;
  for (const auto& named : devices) {
    const auto& [name, device] = named;
    if (value_in(device, "type") != "disk") continue;
    if (value_in(device, "path") == "/")
      all[name] = root_disk_state(c, named);
    else if (const auto v =
                 state::find_volume(s, home_of(s, i.head.project, "storage.volumes"),
                                    value_in(device, "pool"), i.owner, value_in(device, "source")))
      all[name] = state_of_volume(s, *v, c.data_dir);
  }
  return all;
}

}  // namespace muster::http
