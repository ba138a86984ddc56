#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <optional>
#include <string>

/// What a subvolume of btrfs held at one moment, kept read-only beside it. Two members that have
/// the same one need only send each other what has changed since.
namespace muster::storage {

struct subvolume_facts {
  std::string uuid;
  std::string parent;  ///< uuid of what it was made of; empty: it began empty
  /// The uuid where it was kept first: copies of one moment have the same on all members.
  std::string origin;
  std::uint64_t changed = 0;  ///< when its files last were: a number that only rises
  bool is_kept = false;       ///< it is read-only
};
/// None: it is no subvolume.
std::optional<subvolume_facts> look_at_subvolume(const std::string& folder);
/// @errors errc::refused: it is no subvolume, or has others in it, which would be missing
status keep_moment(const std::string& folder, const std::string& as);
/// Gives a read-only subvolume that was created here its own uuid as received uuid. `btrfs receive`
/// finds the source of cloned extents only by that. The subvolume is writable for an instant.
status mark_as_received(const std::string& folder);
/// Its space comes back some time later.
status drop_subvolume(const std::string& folder);
/// Kept moments in a folder go, and what lies in it goes with them: nobody can remove them
/// otherwise.
void drop_moments_in(const std::string& folder);

}  // namespace muster::storage
