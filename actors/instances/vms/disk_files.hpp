#pragma once
#include "actors/instances/container_files.hpp"

#include <functional>

/// Converts VM trees to and from images and backups in the Incus format. For the helper.
namespace muster::instances::vms {

/// A callback that reports progress.
using progress_callback = std::function<void()>;

/// Returns the directory that contains the files of a VM's tree.
/// @param tree empty: the VM's current tree
std::string files_of(const container& c, const std::string& tree = {});
/// Creates the tree `rootfs` for the image unpacked in the current directory, if it has a disk.
status create_image_rootfs();
/// Ensures that the root disk exists and has at least that many bytes.
/// @errors errc::refused
status grow_root(const std::string& tree, std::uint64_t bytes);
/// Copies all files of a tree except the disk into an existing directory.
status copy_auxiliary_files(const std::string& from, const std::string& to);

/// Writes a VM image to stdout. Options and command are the same as for containers.
status pack_vm_image(const helper_wish& w);
status pack_vm_backup(const helper_wish& w);
status extract_vm_backup(const helper_wish& w, const progress_callback& report);

}  // namespace muster::instances::vms
