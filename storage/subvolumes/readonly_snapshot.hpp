#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// The properties of a btrfs subvolume or read-only snapshot. Two members that have the same
/// snapshot need to exchange only the changes since. The volumes and checkpoints of a volume driver
/// count as subvolumes and read-only snapshots.
namespace muster::storage {

struct subvolume_facts {
  std::string uuid;
  /// The UUID of the subvolume that this is a snapshot of; empty if it is not a snapshot.
  std::string parent;
  /// The UUID of the original snapshot, which its copies on all members share.
  std::string origin;
  std::uint64_t changed = 0;  ///< the btrfs transaction id of the last change to the subvolume
  bool is_readonly = false;   ///< the subvolume is read-only
  std::uint64_t created = 0;  ///< the transaction id of the subvolume's creation
  /// The last committed transaction that has written the subvolume. Unlike `changed`, this counts
  /// the synced writes that btrfs has replayed from its log after a power cut.
  std::uint64_t committed = 0;
};
/// Returns the properties of a subvolume, or nothing if the directory is not one.
std::optional<subvolume_facts> inspect_subvolume(const std::string& directory);
/// A faster `inspect_subvolume` for a directory that is known to be in a btrfs pool.
std::optional<subvolume_facts> inspect_btrfs_subvolume(const std::string& directory);
/// Returns the id of the running transaction of the directory's btrfs file system, or else the id
/// of the last transaction.
std::optional<std::uint64_t> newest_btrfs_transaction(const std::string& directory);
/// Creates a read-only snapshot of the subvolume `directory` at the path `as`.
/// @errors errc::refused: the directory is not a subvolume, or has nested subvolumes, which the
/// snapshot would lack
status create_readonly_snapshot(const std::string& directory, const std::string& as);
/// Sets the received UUID of a locally created read-only subvolume to the subvolume's own UUID,
/// because `btrfs receive` finds the source of cloned extents only by the received UUID. The
/// subvolume is writable for an instant.
status mark_as_received(const std::string& directory);
/// Deletes a subvolume. Its space is freed some time later.
status drop_subvolume(const std::string& directory);
/// Makes btrfs begin to free the deleted subvolumes of the directory's file system, which it
/// otherwise does every 30 seconds. Also flushes the file system.
void start_btrfs_cleaner(const std::string& directory);
/// Deletes the read-only snapshots in a directory with their contents, which ordinary file removal
/// cannot do.
void drop_readonly_snapshots_in(const std::string& directory);

}  // namespace muster::storage
