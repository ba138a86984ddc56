#pragma once
#include "storage/driver_volumes/anchors.hpp"

/// Passes the disks of a shared pool from one member to the next. A disk is a root disk, a custom
/// volume or a snapshot. docs/development/walk-files.md explains the protocol.
namespace muster::storage {

/// A member's right to a disk, according to the cluster state.
struct disk_claim {
  std::string disk;
  std::string token;  ///< a later owner's token sorts after an earlier owner's
};

/// Returns whether `attach_disk` has nothing to do. Does not access the storage.
bool is_disk_attached(const std::string& path, const disk_claim& claim);
/// Mounts the disk on `path`, after revoking the access of its earlier owners. If a new volume is
/// mounted there already, enters that volume in the catalog.
/// @errors errc::not_found: the catalog does not have the disk; errc::changed: it has a later owner
status attach_disk(const std::string& path, const disk_claim& claim);
/// Syncs an attached disk and removes its anchor, so that another member can attach the disk.
status detach_disk(const std::string& path);
/// Removes the anchor if the disk's new owner needs the volume. Otherwise the anchor stays.
/// @param token the new owner's token; empty if the anchor is known to be older
status cede_disk(const std::string& path, const std::string& token = {});
/// For a disk without a record: removes the anchor if another member has taken the disk, and
/// otherwise mounts the disk so that it can be recovered.
status review_disk(const std::string& path);
/// Lets go of the volume of an anchor that is being removed. The volume is deleted only if no later
/// owner has attached it.
status release_shared(const anchor& of);

}  // namespace muster::storage
