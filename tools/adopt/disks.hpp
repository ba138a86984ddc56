#pragma once
#include "storage/disk/descriptor.hpp"
#include "tools/adopt/import_plan.hpp"

#include <memory>

struct archive;

/// Disks in files, which qemu-img reads, and the virtual machines that are made of them.
namespace muster::adopt {

struct disk_file {
  std::string path;  ///< empty: a new, empty disk
  std::string format;
  std::uint64_t bytes = 0;
  std::optional<bool> has_efi{};                    ///< none: it has no boot sector
  std::shared_ptr<storage::descriptor> unpacked{};  ///< keeps a decompressed copy
  std::string name{};                               ///< of the file that the user has
};

/// Decompresses a disk if needed, and checks it. @param left_out gets what will not be adopted
/// @errors errc::bad_request: it is no disk, or needs another file
result<disk_file> inspect_disk(const adopt_context& with, const std::string& file,
                               std::vector<std::string>& left_out);
/// Writes the current entry of an archive to a file, with holes for zeros.
status write_sparse(archive* from, int to, const std::string& work_dir);

/// Returns a valid instance name for a file name or a display name.
std::string instance_name_for(const std::string& text);
/// Sets the firmware keys; `--firmware` has precedence.
void set_firmware(const adopt_context& with, bool is_uefi, import_plan& one);
/// Lists a disk controller or NIC model that becomes virtio as left out.
void list_replaced_hardware(const std::string& what, bool is_disk, import_plan& one);

/// A disk of a new VM. The first is its root disk, and the others become block volumes.
struct vm_disk {
  std::string device;
  std::uint64_t bytes = 0;
  std::string bus{};
};
/// Adds the disks to the VM, settles and prints it, and runs the checks of the import.
status plan_vm(const adopt_context& with, import_plan& one, const std::vector<vm_disk>& disks);
/// Creates the volumes and the VM from raw files, one for each disk. After a failure, the volumes
/// that this call has created are deleted again.
status import_vm(const adopt_context& with, const import_plan& one,
                 const std::vector<vm_disk>& disks, const std::vector<int>& files);
/// Moves the first disk that has a boot sector to the front.
void put_boot_disk_first(std::vector<disk_file>& files);
/// Plans a VM whose disks are files, and creates it if requested.
status adopt_vm(const adopt_context& with, import_plan one, const std::vector<disk_file>& files);

}  // namespace muster::adopt
