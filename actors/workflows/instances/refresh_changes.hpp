#pragma once
#include "actors/workflows/instances/moves.hpp"

/// Refreshes a copy of an instance on another member by sending only the differences. All functions
/// block the calling thread.
namespace muster::workflows {

/// On the source's member: sends the files that differ from the copy's. Sends all files if the
/// other member returns no list of its files, or if the files cannot be compared.
status send_refresh(const context& ctx, const caller& by, const outgoing_transfer& files);
/// Lists the current files of the copy `i` as a `storage::tree_list`, with a section for each
/// directory of the source instance `from`. Runs on the member that owns the copy.
/// @param own_tree name of the directory for the copy's new files
result<std::string> list_for_refresh(const context& ctx, const instance& i, const instance& from,
                                     const std::string& own_tree, bool with_snapshots);
status receive_refresh_changes(const context& ctx, const instance& i, instances::layout how,
                               const part_source& read);

}  // namespace muster::workflows
