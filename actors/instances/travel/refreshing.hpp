#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// A copy on another member gets what differs from its source, for helper processes. Trees are
/// folders in the directory of an instance; `pairs` has one here, then what it is called on its
/// way, for each.
namespace muster::instances {

/// Folder in the directory of the copy, while its source gets ready.
inline constexpr const char* offered_name = "arrived.offered";

/// With the copy: what is to come begins as copies of these trees. Their list goes to descriptor 1.
status offer_trees(const std::string& directory, const std::vector<std::string>& pairs);
/// With the source: what differs from the list in that file, to descriptor 1.
status send_tree_changes(const std::string& directory, const std::string& list,
                         const std::vector<std::string>& pairs);
/// With the copy: from descriptor 0. The trees lie as if they had come whole.
status take_tree_changes(const std::string& directory);

}  // namespace muster::instances
