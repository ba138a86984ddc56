#pragma once
#include "actors/host/qemu/qmp.hpp"
#include "storage/differences/tree_list.hpp"

/// QEMU's dirty bitmaps, which record the blocks of a disk that were written since the bitmap was
/// added. The caller holds the instance's lock.
namespace muster::instances::vms {

/// Maps the names of a node's bitmaps to the number of dirty bytes.
using bitmap_sizes = std::map<std::string, std::uint64_t>;

/// Returns the bitmaps of all block nodes, by node name.
result<std::map<std::string, bitmap_sizes>> query_bitmaps(qmp& qemu);
/// Returns the dirty ranges of a disabled bitmap, which QEMU gives out only by NBD. After a
/// failure, `cancel_copies` cleans up.
/// @param run the VM's run directory
result<storage::byte_ranges> read_bitmap(qmp& qemu, const std::string& run, const std::string& node,
                                         const std::string& bitmap, std::uint64_t granularity);

}  // namespace muster::instances::vms
