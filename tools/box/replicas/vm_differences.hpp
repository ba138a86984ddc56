#pragma once
#include "storage/differences/difference.hpp"

namespace muster::instances {

/// Returns whether a VM runs from the instance's directory.
bool runs_as_vm(const std::string& directory);
/// Like `storage::write_difference` for a running VM, whose disks are read by their dirty bitmaps.
/// The VM is paused only for the files of shared directories.
/// @param reader identifies the replica
result<bool> write_vm_difference(const std::string& directory, const std::string& reader,
                                 std::vector<storage::scan_root> trees, storage::tree_list& list,
                                 storage::frame_writer& to, const storage::pause_options& pause);

}  // namespace muster::instances
