#pragma once
#include "storage/disk/descriptor.hpp"
#include "tools/adopt/import_plan.hpp"

#include <memory>

struct archive;

/// Inspects disk image files with qemu-img, and creates virtual machines from them.
namespace muster::adopt {

struct disk_file {
  std::string path;  ///< the image file; empty for a new, blank disk
  std::string format;
  std::uint64_t bytes = 0;
  /// Whether the disk has an EFI system partition. Unset if the disk has no boot sector.
  std::optional<bool> has_efi{};
  /// Keeps the temporary decompressed copy of the file alive.
  std::shared_ptr<storage::descriptor> unpacked{};
  /// The name of the original file, for messages.
  std::string name{};
  std::string bus{};
};

/// Decompresses a disk image if needed, checks it, and returns its properties.
/// @param left_out receives a line for each thing that will not be imported
/// @errors errc::bad_request: the file is not a disk image, or needs another file
result<disk_file> inspect_disk(const adopt_context& with, const std::string& file,
                               std::vector<std::string>& left_out);
/// Writes the current entry of an archive to a file, with holes for zeros.
status write_sparse(archive* from, int to, const std::string& work_dir);

/// Returns a valid instance name for a file name or a display name.
std::string instance_name_for(const std::string& text);
/// Sets the VM's configuration keys for UEFI or BIOS firmware. `--firmware` overrides `is_uefi`.
void set_firmware(const adopt_context& with, bool is_uefi, import_plan& one);

/// A disk of a new VM. The first disk of a VM is its root disk, and the others become block
/// volumes.
struct vm_disk {
  std::string device;
  std::uint64_t bytes = 0;
  std::string bus{};
};
/// Adds the disks to the VM's import plan, completes and prints the plan, and checks that the
/// import would succeed.
status plan_vm(const adopt_context& with, import_plan& one, const std::vector<vm_disk>& disks);
/// Creates the volumes and the VM from raw files, one for each disk. After a failure, the volumes
/// that this call has created are deleted again.
status import_vm(const adopt_context& with, const import_plan& one,
                 const std::vector<vm_disk>& disks, const std::vector<int>& files);
/// Moves the first disk that has a boot sector to the front.
void put_boot_disk_first(std::vector<disk_file>& files);
/// Plans and prints the import of a VM from disk image files. With `--yes`, also creates the VM.
status adopt_vm(const adopt_context& with, import_plan one, const std::vector<disk_file>& files);

}  // namespace muster::adopt
