#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <string_view>
#include <vector>

/// Users and groups of this server that are others in a container (`raw.idmap`). Pure.
namespace muster::instances {

struct shared_ids {
  bool are_users = false;
  bool are_groups = false;
  unsigned here = 0;  ///< the first of them
  unsigned inside = 0;
  unsigned count = 0;
};

/// Lines like "both 1000 1000" or "uid 50-60 500-510".
/// @errors errc::bad_request names the line
result<std::vector<shared_ids>> read_shared_ids(std::string_view text);

/// A uid_map, or gid_map, for a mount where `base` to `base + count` are a container's own: it
/// shows those shared with it as the ones they are inside, and its own as they are.
std::string mount_map(const std::vector<shared_ids>& all, bool of_users, unsigned base,
                      unsigned count);

/// Returns whether the host IDs lie within one item of a list such as "1000,2000-2999".
bool lies_within(const shared_ids& ids, const std::string& ranges);

}  // namespace muster::instances
