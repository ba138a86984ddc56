#pragma once
#include "actors/host/qemu/qmp.hpp"
#include "storage/disk/descriptor.hpp"

#include <deque>

/// Opens disks for an NBD export. A running VM is exported as a copy, because QEMU 7.2 cannot
/// safely serve a disk of its guest: see `start_nbd_server`.
namespace muster::instances::vms {

struct nbd_disk {
  nbd_disk(std::string export_name, std::string file, std::string block_node)
      : name(std::move(export_name)), path(std::move(file)), node(std::move(block_node)) {}

  std::string name;
  std::string path;
  std::string node;  ///< in the running VM
  storage::descriptor original{-1};
  storage::descriptor copy{-1};         ///< an unnamed file; only for a running VM
  storage::descriptor bitmap_file{-1};  ///< an unnamed qcow2 image that contains only `bitmaps`
  std::vector<std::string> bitmaps;
};
using nbd_disks = std::deque<nbd_disk>;

/// Opens a disk that no VM uses. VMs cannot open the disk until it is closed.
status open_idle_disk(nbd_disk& disk, bool is_writable);
/// Copies disks of a running VM as they are at one instant, and their bitmaps.
/// @param directory the instance's directory
status copy_for_export(const std::string& directory, nbd_disks& disks);
/// Adds a block node for `bitmap_file`, above a node whose name has the suffix "-file".
status add_bitmap_node(qmp& qemu, const std::string& node, const nbd_disk& disk);

}  // namespace muster::instances::vms
