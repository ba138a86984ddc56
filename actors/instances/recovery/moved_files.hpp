#pragma once
#include "schemas/state_view.hpp"

/// Keeps the files that a move of a replicated instance leaves on its former owner. Until the first
/// sync after the move is complete, these files can be the only second copy. They carry the mark
/// `unreplicated_name` for that time.
namespace muster::instances {

/// Marks the former directory of an instance that has moved and has no complete replica yet.
status mark_if_unreplicated(const state_view& s, const instance& moved,
                            const std::string& directory);
/// Does the same for the former directory of a volume, or of a snapshot of that volume.
status mark_if_unreplicated(const state_view& s, const volume& moved, const std::string& directory);
/// Turns the marked files into ordinary trash if their instance has a complete replica again, or
/// needs no replica any more, or if a user has deleted the instance.
status release_replicated_files(const state_view& s, const std::string& data_dir);

}  // namespace muster::instances
