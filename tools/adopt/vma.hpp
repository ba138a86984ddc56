#pragma once
#include "tools/adopt/archives.hpp"

/// Proxmox's VMA archives of VMs: a header with configuration texts and the list of disks, then
/// extents of clusters that contain only the non-zero blocks. The header and the extents have
/// checksums.
namespace muster::adopt {

constexpr std::string_view vma_mark("VMA\0", 4);

struct vma_disk {
  std::string name;  ///< "drive-scsi0"
  std::uint64_t bytes = 0;
  int to = -1;  ///< the output file; -1: the disk is skipped
};

struct vma_header {
  std::string uuid;
  string_map texts;
  std::map<unsigned, vma_disk> disks;
};

/// Read the header and the disks.
/// @errors errc::bad_request: the archive is damaged or truncated
result<vma_header> read_vma_header(archive* from);
status read_vma_disks(archive* from, const vma_header& of);

}  // namespace muster::adopt
