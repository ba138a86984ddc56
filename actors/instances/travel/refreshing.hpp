#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// Refreshes a copy of an instance on another member with the differences from its source. For
/// helper processes. Trees are subdirectories of an instance's directory. `pairs` lists each local
/// tree, followed by its name in the transfer.
namespace muster::instances {

/// A subdirectory of the copy's directory, which exists while the source prepares the transfer.
inline constexpr const char* offered_name = "arrived.offered";

/// On the target: copies these trees as the base of the transfer, and writes their list to stdout.
status offer_trees(const std::string& directory, const std::vector<std::string>& pairs);
/// On the source: writes the differences from the list in the file `list` to stdout.
status send_tree_changes(const std::string& directory, const std::string& list,
                         const std::vector<std::string>& pairs);
/// On the target: applies the differences from stdin. The result is that of a full transfer.
status receive_tree_changes(const std::string& directory);

}  // namespace muster::instances
