#include "tools/box/replicas/vm_differences.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "storage/differences/blocks.hpp"
#include "storage/differences/steps.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/qemu/changed_blocks.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::instances {

namespace {

/// Maps QEMU's writable block nodes to their files.
string_map files_of_nodes(const std::string& directory, const vms::hardware& has) {
  const auto own = files_in(directory + "/" + load_run_mark(directory).value_or(run_mark{}).tree);
  string_map all{{vms::root_node, own + vms::root_name}};
  if (const auto variables = vms::firmware_variables(has.base); !variables.empty())
    all["variables"] = own + "/" + variables;
  for (const auto& [name, one] : has.devices)
    if (const auto volume = value_in(one.attributes, "volume");
        !volume.empty() && !one.is_read_only() && one.slot != vms::absent_slot)
      all[vms::backend_id_of(name, one)] = volume + "/files/disk";
  return all;
}

std::uint64_t listed_version(const storage::listed_file& tree, const std::string& name) {
  const auto at = tree.within.find(name);
  return at != tree.within.end() && at->second.stamp.inode == storage::tracked_inode
             ? at->second.stamp.changed_ns
             : 0;
}

}  // namespace

bool runs_as_vm(const std::string& directory) {
  const auto run = load_run_mark(directory);
  return run && is_alive(run->init) && vms::load_hardware(directory + vms::run_name);
}

result<bool> write_vm_difference(const std::string& directory, const std::string& reader,
                                 std::vector<storage::scan_root> trees, storage::tree_list& list,
                                 storage::frame_writer& to, const storage::pause_options& pause) {
  namespace fs = std::filesystem;
  const auto has = vms::load_hardware(directory + vms::run_name);
  MUSTER_TRY(has);
  const auto files = files_of_nodes(directory, *has);
  std::vector<vms::changing_disk> disks;
  std::vector<storage::tracked_file*> tracked;
  std::error_code missing;
  for (const auto& [node, path] : files)
    for (auto& tree : trees) {
      const fs::path file = path;
      if (!fs::equivalent(tree.directory, file.parent_path(), missing)) continue;
      disks.push_back({node, path, storage::block_bytes_for(fs::file_size(file, missing)),
                       listed_version(list.trees[tree.name], file.filename())});
      tracked.push_back(&tree.tracked[file.filename()]);
    }
  if (std::ranges::count(disks, vms::root_node, &vms::changing_disk::node) == 0)
    return fail(errc::changed, "the VM's files were replaced during the sync");
  const auto read_pass = [&]() -> status {
    for (std::size_t n = 0; n < disks.size(); ++n) *tracked[n] = disks[n].pass;
    const auto read = storage::write_difference(trees, list, to, std::nullopt);
    return read ? ok() : status(read.error());
  };
  auto last_sign = std::chrono::steady_clock::now();
  const auto keep_going = [&]() -> status {
    if (const auto now = std::chrono::steady_clock::now();
        now > last_sign + std::chrono::seconds(5)) {
      write_step(to, storage::step::nothing).flush();
      last_sign = now;
    }
    return to.is_good()
               ? ok()
               : fail(errc::unavailable, "Failed to send the disks: the output stream was closed");
  };
  MUSTER_TRY(
      vms::read_changed_blocks(directory, disks, {reader, pause.scratch, read_pass, keep_going}));
  const auto now = vms::load_hardware(directory + vms::run_name);
  if (!now || files_of_nodes(directory, *now) != files)
    return fail(errc::changed, "the VM's disks were changed during the sync");
  if (std::ranges::any_of(now->devices, [](const auto& named) {
        return !value_in(named.second.attributes, "directory").empty();
      }))
    MUSTER_TRY(storage::write_difference(trees, list, to, pause));
  return true;
}

}  // namespace muster::instances
