#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/requests.hpp"

#include <string>
#include <vector>

/// Refreshes a copy of an instance on another member with the differences from its source. Runs in
/// helper processes (muster-box). A tree is a subdirectory of an instance's directory that holds a
/// root file system. The parameter `pairs` has the name of a local tree and the name
/// that this tree has in the transfer.
namespace muster::instances {

/// On the target: copies the directories in `pairs`, so that the source's differences can be
/// applied to the copies, and writes the list of their files to stdout.
status offer_trees(const std::string& directory, const box::name_pairs& pairs);
/// On the source: writes to stdout how its files differ from the target's file list, which is at
/// the path `list`.
status send_tree_changes(const std::string& directory, const std::string& list,
                         const box::name_pairs& pairs);
/// On the target: applies the differences from stdin. The result is the same as after a full
/// transfer.
status receive_tree_changes(const std::string& directory);

}  // namespace muster::instances
