#pragma once
#include "actors/instances/vms/disk_files.hpp"

/// Copies the disks of a running virtual machine as they are at one point in time. The guest runs
/// during the copy, and its file systems are frozen once, for the cut-over. For the helper.
namespace muster::instances::vms {

/// A custom volume to copy: its directory, and the new `files` directory of the copy.
using volume_copies = std::vector<std::pair<std::string, std::string>>;

/// Creates a tree with an empty disk of the same size as in `like`, and returns its files'
/// directory.
result<std::string> create_vm_tree(const std::string& tree, const std::string& like);
/// Copies volumes that nothing writes to.
status copy_idle_volumes(const volume_copies& volumes, const progress_callback& report);
/// Copies the root disk into the new tree `to`, unless that is empty, and the volumes. Records in
/// `last_copy_name` whether the file systems were frozen.
status copy_running_disks(const container& c, const std::string& to, const volume_copies& volumes,
                          const progress_callback& report);

}  // namespace muster::instances::vms
