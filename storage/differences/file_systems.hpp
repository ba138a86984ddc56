#pragma once
#include <chrono>
#include <linux/magic.h>
#include <sys/vfs.h>

/// The properties of file systems that matter for syncing replicas.
namespace muster::storage {

/// The shortest interval between replica syncs on a file system without reflinks.
inline constexpr std::chrono::seconds interval_without_shared_blocks{30};

/// Returns whether the file system supports reflinks, by which a copy shares the blocks of a file.
inline bool shares_blocks(const struct statfs& disk) {
  return disk.f_type == BTRFS_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC;
}

/// Returns whether the file system updates a file's timestamps for every write, even for a write
/// through a memory mapping.
inline bool timestamps_show_all_writes(const struct statfs& disk) {
  return disk.f_type == EXT4_SUPER_MAGIC || shares_blocks(disk);
}

}  // namespace muster::storage
