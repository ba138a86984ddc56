#pragma once
#include "tools/adopt/archives.hpp"

/// Reads Proxmox's VMA archives of VMs. An archive has a header with configuration texts and the
/// list of disks, followed by extents of clusters that contain only the non-zero blocks. The header
/// and the extents have checksums.
namespace muster::adopt {

constexpr std::string_view vma_mark("VMA\0", 4);

struct vma_disk {
  std::string name;  ///< the name in the archive, such as "drive-scsi0"
  std::uint64_t bytes = 0;
  int to = -1;  ///< the descriptor that the disk is written to; -1 skips the disk
};

struct vma_header {
  std::string uuid;
  string_map texts;
  std::map<unsigned, vma_disk> disks;
};

/// Reads the header of a VMA archive. `read_vma_disks` then writes each disk to its descriptor.
/// @errors errc::bad_request: the archive is damaged or truncated
result<vma_header> read_vma_header(archive* from);
status read_vma_disks(archive* from, const vma_header& of);

}  // namespace muster::adopt
