#pragma once
#include "actors/workflows/instances/moves.hpp"

/// A copy on another member is refreshed by what differs. All of it blocks.
namespace muster::workflows {

/// On the member of the source. All files go where the other one lists none, or they
/// cannot be compared.
status send_refresh(const context& ctx, const caller& by, const departure& files);
/// On the member of the copy `i`: what it has for each tree of `from`, as a `storage::tree_list`.
/// @param own_tree what its own new files are called
result<std::string> list_for_refresh(const context& ctx, const instance& i, const instance& from,
                                     const std::string& own_tree, bool with_snapshots);
status take_refresh_changes(const context& ctx, const instance& i, instances::layout how,
                            const instances::part_source& read);

}  // namespace muster::workflows
