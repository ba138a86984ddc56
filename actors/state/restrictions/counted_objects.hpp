#pragma once
#include "schemas/expanded.hpp"

#include <set>

/// The objects to which a project's limits and restrictions apply.
namespace muster::state {

/// An instance as it would be after a change, or a profile, which must comply even while it is
/// unused.
struct member_of_project {
  object_id id;
  std::string name;
  expanded is;
  bool is_profile = false;
  bool is_machine = false;
};

/// A custom volume as it would be after a change.
struct volume_of_project {
  std::string name;
  std::string pool;
  std::string size;
};

/// Describes the sizes of 0 that a limit of the project counts. Such a size means "unlimited".
std::set<std::string> unlimited_sizes(const project& p, const std::vector<member_of_project>& all,
                                      const std::vector<volume_of_project>& volumes);

}  // namespace muster::state
