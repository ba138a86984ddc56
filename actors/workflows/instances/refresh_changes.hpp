#pragma once
#include "actors/workflows/instances/moves.hpp"

/// Refreshes a copy on another member by sending only the differences. All functions block.
namespace muster::workflows {

/// On the source's member: sends the differences. Sends all files if the other member lists none,
/// or if they cannot be compared.
status send_refresh(const context& ctx, const caller& by, const outgoing_transfer& files);
/// On the member of the copy `i`: lists its files for each directory of `from`, as a
/// `storage::tree_list`.
/// @param own_tree name of the directory for the copy's new files
result<std::string> list_for_refresh(const context& ctx, const instance& i, const instance& from,
                                     const std::string& own_tree, bool with_snapshots);
status receive_refresh_changes(const context& ctx, const instance& i, instances::layout how,
                               const instances::part_source& read);

}  // namespace muster::workflows
