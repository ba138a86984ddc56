#pragma once
#include <chrono>
#include <linux/magic.h>
#include <sys/vfs.h>

/// What replicas can expect of a file system.
namespace muster::storage {

/// The shortest interval of replicas on a file system that cannot share blocks.
inline constexpr std::chrono::seconds interval_without_shared_blocks{30};

/// Returns whether a copy of a file can share its blocks (reflinks).
inline bool shares_blocks(const struct statfs& disk) {
  return disk.f_type == BTRFS_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC;
}

/// Returns whether every write changes a file's times, even a store into a mapped page.
inline bool timestamps_show_all_writes(const struct statfs& disk) {
  return disk.f_type == EXT4_SUPER_MAGIC || shares_blocks(disk);
}

}  // namespace muster::storage
