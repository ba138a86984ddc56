#include "actors/drills/sandbox.hpp"

#include "actors/drills/sealed_network.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/user_ids.hpp"
#include "actors/instances/drivers/drivers.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"

#include <cstring>
#include <filesystem>
#include <sys/stat.h>

namespace muster::drills {

namespace {

namespace fs = std::filesystem;

bool reaches_host(const string_map& device) {
  if (is_ceph_disk(device)) return true;
  const auto type = value_in(device, "type");
  if (type == "disk")
    return value_in(device, "source").starts_with('/') && value_in(device, "pool").empty();
  return type != "nic" && type != "none" && type != "tpm";
}

void leave_out_host_resources(const device_map& devices, instances::container& copy,
                              std::vector<std::string>& remarks) {
  copy.proxies.clear();
  auto* vm = copy.if_vm();
  if (vm != nullptr) {
    vm->host_devices.clear();
    vm->limits.has_huge_pages = false;
  }
  copy.reservations.clear();
  if (auto* own = copy.if_container()) own->bounds.clear();
  copy.config["security.guestapi"] = "false";
  std::erase_if(copy.disks, [](const instances::disk& d) { return d.node.has_value(); });
  for (const auto& [name, device] : devices) {
    if (!reaches_host(device)) continue;
    remarks.push_back("without the device " + in_quotes(name));
    if (vm != nullptr) vm->remove_drive(name);
    std::erase_if(copy.disks, [&name](const instances::disk& d) { return d.device == name; });
  }
  std::erase_if(copy.config, [&](const auto& item) {
    const bool is_left_out = item.first.starts_with("raw.") || item.first == "nvidia.runtime" ||
                             item.first == "limits.memory.hugepages";
    if (is_left_out) remarks.push_back("without " + item.first);
    return is_left_out;
  });
}

status stop_copy(const std::string& sandbox, object_id id) {
  instances::container copy;
  copy.data_dir = sandbox;
  copy.id = id;
  // Without a UUID in the request, the helper finds out from the files whether the copy is a VM.
  const auto drivers = instances::make_drivers(sandbox);
  const auto killed = drivers.processes->kill_and_wait(id);
  return killed ? drivers.containers->stop(copy, true, 0) : killed;
}

status remove_sandbox(const std::string& data_dir, const std::string& parent) {
  const auto sandbox = parent + paths::drill;
  std::error_code missing;
  if (!fs::exists(sandbox, missing)) return ok();
  for (const auto& entry :
       fs::directory_iterator(instances::containers_directory(sandbox), missing))
    if (instances::load_container_identity(entry.path()))
      MUSTER_TRY(stop_copy(sandbox, instances::container_of_name(entry.path().filename())));
  instances::remove_parent_cgroup(sandbox);
  MUSTER_TRY(remove_sealed_networks(sandbox));
  MUSTER_TRY(instances::unmount_below(sandbox));
  fs::remove_all("/run/lxc/lock" + sandbox, missing);
  return instances::remove_at_once(data_dir, parent + paths::trash, sandbox);
}

}  // namespace

std::string sandbox_parent(const state_view& s, const std::string& data_dir,
                           const std::string& pool) {
  return instances::keeps_instances_in_data_dir(data_dir, pool) || is_shared_pool(s, pool)
             ? data_dir
             : paths::pool(data_dir, pool);
}

result<instances::container> create_sandbox(const state_view& s, const instance& row,
                                            const instances::container& real,
                                            std::vector<std::string>& remarks) {
  auto copy = real;
  copy.data_dir = sandbox_parent(s, real.data_dir, real.pool) + paths::drill;
  copy.pool = "default";
  copy.config.erase(
      "migration.stateful");  // the copy never moves, and may use the whole CPU of this host

  copy.tree = "tree-" + row.uuid;
  leave_out_host_resources(expand(s, row).devices, copy, remarks);
  const auto pool = paths::pool(copy.data_dir, copy.pool);
  // The users of the copy must be able to traverse the directories above its own.
  const std::pair<std::string, mode_t> directories[]{
      {copy.data_dir, 0711},
      {instances::containers_directory(copy.data_dir), 0711},
      {instances::container_directory(copy.data_dir, copy.id), 0700},
      {copy.data_dir + paths::pools, 0711},
      {pool, 0711},
      {pool + "/images", 0700},
      {pool + "/custom", 0700}};
  for (const auto& [path, mode] : directories)
    if (::mkdir(path.c_str(), mode) != 0 || ::chmod(path.c_str(), mode) != 0)
      return fail(errc::refused, "cannot create " + path + ": " + std::strerror(errno));
  const auto reserved = instances::avoid_ids_of(real.data_dir, copy);
  return reserved ? result<instances::container>(std::move(copy)) : reserved.error();
}

status remove_sandboxes(const std::string& data_dir) {
  auto done = remove_sandbox(data_dir, data_dir);
  for (const auto& pool : storage::own_pools(data_dir))
    if (auto removed = remove_sandbox(data_dir, paths::pool(data_dir, pool)); done) done = removed;
  return done;
}

}  // namespace muster::drills
