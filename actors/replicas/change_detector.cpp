#include "actors/replicas/change_detector.hpp"

#include "storage/instances/replica_store.hpp"
#include "storage/write_error_watch.hpp"

#include <algorithm>

namespace muster::replicas {

change_detector::change_detector(const std::string& store, const std::string& directory,
                                 const instances::sync_manifest& sync)
    : driver_pool_(storage::volume_pool_at(store)) {
  const auto add = [&](const std::string& part, const std::string& live) {
    const auto path = store + "/" + part;
    disks_.push_back(driver_pool_
                         ? disk{live, {}, storage::find_anchor(path), storage::find_anchor(live)}
                         : disk{live, storage::inspect_btrfs_subvolume(path)});
  };
  add(instance_part(sync), directory + "/" + sync.dir);
  for (const auto& v : sync.volumes)
    add(volume_part(sync, v.id), instances::volumes_directory_of(store) + "/" + v.uuid);
}

status change_detector::flush_volumes() const {
  for (const auto& one : disks_)
    MUSTER_TRY(one.live ? storage::write_error_watch(one.live_path).sync() : ok());
  return ok();
}

bool change_detector::has_changed() const {
  return std::ranges::any_of(disks_, [](const disk& one) {
    if (one.live && one.checkpoint) {
      const auto changed =
          one.live->pool.driver->has_changed(one.live->pool, one.live->id, one.checkpoint->id);
      return !changed || *changed;
    }
    const auto now = storage::inspect_btrfs_subvolume(one.live_path);
    return !now || !one.snapshot || one.snapshot->parent != now->uuid ||
           one.snapshot->changed != now->changed || one.snapshot->created < now->committed;
  });
}

}  // namespace muster::replicas
