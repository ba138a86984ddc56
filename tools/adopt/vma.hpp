#pragma once
#include "tools/adopt/archives.hpp"

/// Proxmox's archives of virtual machines: a header with texts and the list of disks, then extents
/// of clusters, of which only blocks that are not zero are there. Header and extents have sums.
namespace muster::adopt {

constexpr std::string_view vma_mark("VMA\0", 4);

struct vma_disk {
  std::string name;  ///< "drive-scsi0"
  std::uint64_t bytes = 0;
  int to = -1;  ///< the file that gets it; none: it is passed over
};

struct vma_header {
  std::string uuid;
  string_map texts;
  std::map<unsigned, vma_disk> disks;
};

/// Both: @errors errc::bad_request: it is damaged, or cut
result<vma_header> read_vma_header(archive* from);
status read_vma_disks(archive* from, const vma_header& of);

}  // namespace muster::adopt
