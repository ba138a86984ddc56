#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// The properties of a btrfs subvolume or read-only snapshot. Two members that have the same
/// snapshot need to exchange only the changes since.
namespace muster::storage {

struct subvolume_facts {
  std::string uuid;
  std::string parent;  ///< UUID of the snapshot's source; empty: it was created empty
  /// The UUID of the original snapshot, which its copies on all members share.
  std::string origin;
  std::uint64_t changed = 0;  ///< increasing number of the last change to its files
  bool is_kept = false;       ///< the subvolume is read-only
};
/// Returns the properties of a subvolume, or nothing if the directory is not one.
std::optional<subvolume_facts> inspect_subvolume(const std::string& directory);
/// Creates the read-only snapshot `as` of a subvolume.
/// @errors errc::refused: the directory is not a subvolume, or has nested ones, which would be
/// missing
status create_readonly_snapshot(const std::string& directory, const std::string& as);
/// Gives a read-only subvolume that was created here its own uuid as received uuid. `btrfs receive`
/// finds the source of cloned extents only by that. The subvolume is writable for an instant.
status mark_as_received(const std::string& directory);
/// Deletes a subvolume. Its space is freed some time later.
status drop_subvolume(const std::string& directory);
/// Deletes the read-only snapshots in a directory with their contents, which ordinary file removal
/// cannot do.
void drop_readonly_snapshots_in(const std::string& directory);

}  // namespace muster::storage
