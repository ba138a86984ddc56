#pragma once
#include "actors/instances/container_files.hpp"

#include <functional>

/// Converts between a VM's files and the Incus formats for images and backups. Runs in the helper
/// process (muster-box).
namespace muster::instances::vms {

/// A callback that reports progress.
using progress_callback = std::function<void()>;

/// Returns the directory that contains a VM's disk and auxiliary files.
/// @param tree a subdirectory of the instance's directory, such as a snapshot's; empty for the VM's
/// current files
std::string files_of(const container& c, const std::string& tree = {});
/// Converts the qcow2 disk of the image that is unpacked in the current directory to a raw disk in
/// the new directory `rootfs`. Does nothing if the image has no disk.
status create_image_rootfs();
/// Checks that the root disk exists, and grows it to `bytes` if it is smaller.
/// @errors errc::refused
status grow_root(const std::string& tree, std::uint64_t bytes);
/// Copies all files of a VM except the disk into an existing directory.
status copy_auxiliary_files(const std::string& from, const std::string& to);

/// Writes a VM image to stdout. Options and command are the same as for containers.
status pack_vm_image(const helper_wish& w);
status pack_vm_backup(const helper_wish& w);
status extract_vm_backup(const helper_wish& w, const progress_callback& report);

}  // namespace muster::instances::vms
