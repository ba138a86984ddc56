#include "actors/host/limits/disk_size.hpp"

#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/instances/container_files.hpp"

namespace muster::instances {

namespace {

/// Its own files; empty: the file system does not count them.
std::string counted_tree(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id) + "/";
  for (const auto& name : c.tree.empty() ? std::vector<std::string>{"upper", "rootfs"}
                                         : std::vector<std::string>{c.tree})
    if (storage::is_counted(directory + name)) return directory + name;
  return {};
}

status configure_root(const container& c) {
  const auto tree = counted_tree(c);
  return tree.empty() ? ok() : storage::configure_volume(tree, storage::root_volume_keys(c.config));
}

bool reports_root_usage(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto pool = storage::shared_pool_at(directory);
  if (!pool || units::flag(storage::pool_setting(*pool, "ceph.rbd.du")).value_or(true)) return true;
  const auto run = load_run_mark(directory);
  return run && is_alive(run->init);
}

}  // namespace

std::uint64_t root_quota_of(const container& c) {
  const auto* part = c.if_container();
  return part != nullptr ? part->disk_size : 0;
}

status hold_to_disk_size(const container& c) {
  (void)configure_root(c).ok();  // `check_disk_size` reports the error

  const auto tree = counted_tree(c);
  if (!tree.empty()) return storage::hold_to_size(tree, root_quota_of(c));
  if (root_quota_of(c) == 0) return ok();
  return fail(errc::refused, storage::not_counted);
}

status check_disk_size(const container& c) {
  if (auto configured = configure_root(c); !configured) return configured;
  const auto tree = root_quota_of(c) == 0 ? std::string{} : counted_tree(c);
  if (root_quota_of(c) == 0 || (!tree.empty() && storage::bytes_in(tree))) return ok();
  return fail(errc::refused, storage::not_counted);
}

status check_root_fits_size(const container& c) {
  const auto size = root_quota_of(c);
  if (size == 0 || storage::volume_pool_at(container_directory(c.data_dir, c.id))) return ok();
  const auto tree = counted_tree(c);
  const auto counted = tree.empty() ? std::nullopt : storage::bytes_in(tree);
  if (!counted || counted->used <= size) return ok();
  constexpr std::uint64_t mib = 1U << 20U;
  return fail(errc::refused,
              "The root disk holds " + std::to_string((counted->used + mib - 1) / mib) +
                  "MiB, and its size is " + std::to_string(size / mib) +
                  "MiB. Either the size was lowered, or the files of the image count towards the "
                  "size, as they do after an import or a restore from a vault");
}

void lift_disk_size(const container& c) {
  const auto tree = root_quota_of(c) == 0 ? std::string{} : counted_tree(c);
  if (!tree.empty()) (void)storage::hold_to_size(tree, 0).ok();
}

std::map<std::string, storage::counted_bytes> disk_uses(const container& c,
                                                        const device_map& devices) {
  std::map<std::string, storage::counted_bytes> all;
  const auto add = [&](const std::string& device, const std::string& folder) {
    const auto use = folder.empty() ? std::nullopt : storage::bytes_in(folder);
    if (use) all[device] = *use;
  };
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/" &&
        reports_root_usage(c))
      add(name, counted_tree(c));
  for (const auto& d : c.disks) add(d.device, d.directory);
  return all;
}

}  // namespace muster::instances
