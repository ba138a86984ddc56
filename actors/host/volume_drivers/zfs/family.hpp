#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// The graph of a family's datasets, snapshots and clones. A volume is the dataset
/// SOURCE/muster/FAMILY/NAME. Does no I/O.
namespace muster::zfs {

/// The prefix of a snapshot that is a checkpoint.
inline constexpr std::string_view checkpoint_prefix = "@muster-sync-";
/// The prefix of a snapshot that is needed only while it has clones.
inline constexpr std::string_view origin_prefix = "@muster-origin-";
/// The property of a dataset whose current contents are not needed. Its value is the dataset's own
/// id, so that a copy or a child of the dataset does not count as released.
inline constexpr const char* released_property = "muster:released";
/// The columns of `zfs list` that `parse_listing` expects.
inline constexpr const char* listing_columns =
    "name,guid,origin,userrefs,receive_resume_token,muster:released";

/// A dataset or snapshot.
struct entry {
  std::string name;
  std::string guid;
  std::string origin;
  bool is_held = false;
  bool is_partial = false;  ///< an interrupted `zfs receive`
  bool is_released = false;

  [[nodiscard]] bool has_prefix(std::string_view prefix) const {
    return name.find(prefix) != std::string::npos;
  }
};
/// The entries of a family, in the order of their creation.
using listing = std::vector<entry>;

result<listing> parse_listing(const std::string& text);
/// Returns the guids of a snapshot and of muster's earlier snapshots on which it is based, the
/// newest first.
std::vector<std::string> history_of(const listing& all, const std::string& snapshot);
/// Returns the commands that can free space now. Run only one, then list the family again. No
/// command is recursive, so ZFS itself refuses to destroy a snapshot that muster has not named.
std::vector<std::vector<std::string>> cleanup_steps(const listing& all);

/// Returns a foreign snapshot that keeps a released dataset from being destroyed, or an empty text.
std::string blocking_snapshot(const listing& all);

}  // namespace muster::zfs
