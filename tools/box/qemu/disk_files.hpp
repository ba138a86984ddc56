#pragma once
#include "schemas/box/requests.hpp"
#include "storage/instances/container_files.hpp"

#include <functional>

/// Converts between a VM's files and the Incus formats for images and backups. Runs in the helper
/// process (muster-box).
namespace muster::instances::vms {

/// A callback that reports progress.
using progress_callback = std::function<void()>;

/// Converts the qcow2 disk of the image that is unpacked in the current directory to a raw disk in
/// the new directory `rootfs`. Does nothing if the image has no disk.
status create_image_rootfs();
/// Checks that the root disk exists, and grows it to `bytes` if it is smaller.
/// @errors errc::refused
status grow_root(const std::string& tree, std::uint64_t bytes);
/// Copies all files of a VM except the disk into an existing directory.
status copy_auxiliary_files(const std::string& from, const std::string& to);

/// Writes a VM image to stdout.
status pack_vm_image(const box::publish& request);
status pack_vm_backup(const box::backup& request);
status extract_vm_backup(const box::unpack_backup& request, const progress_callback& report);

/// Reduces the files that another server has sent to the regular files of a VM, owned by root.
status sanitize_received_files(const std::string& tree, bool keeps_memory);

}  // namespace muster::instances::vms
