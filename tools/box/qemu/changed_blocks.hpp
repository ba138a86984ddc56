#pragma once
#include "actors/host/qemu/qemu_migration.hpp"
#include "storage/differences/tree_scan.hpp"

/// Reads the changes on the disks of a running VM, and never pauses the guest.
///
/// Each version of a disk that a reader has seen has a dirty bitmap in QEMU, named after a random
/// number. The reader stores that number with its copy, so a lost bitmap or an interrupted run can
/// only make it read more. The first passes read the changed blocks from the disk while the guest
/// writes. For the last pass, QEMU sets aside the few blocks that have changed since, as they are
/// on all disks at one instant.
namespace muster::instances::vms {

struct changing_disk {
  std::string node;
  std::string path;
  std::uint64_t granularity = 0;    ///< the bytes for each bit of a bitmap
  std::uint64_t known_version = 0;  ///< the version that the reader has stored; 0: none
  storage::tracked_file pass{};     ///< what to read in the current pass
};

struct change_reader {
  std::string name;     ///< identifies the replica or vault
  std::string scratch;  ///< a directory for temporary files
  std::function<status()> read_pass;
  progress keep_going;
  /// If set, is called with the function that fixes the instant of the last pass.
  std::function<status(const std::function<status()>&)> at_instant{};
};

/// Calls `read_pass` until the reader has a consistent state. Holds the instance's lock between the
/// passes only, and records in the run directory how the disks were read.
/// @param directory the instance's directory
status read_changed_blocks(const std::string& directory, std::vector<changing_disk>& disks,
                           const change_reader& reader);

}  // namespace muster::instances::vms
