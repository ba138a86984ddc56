#pragma once
#include "storage/differences/tree_scan.hpp"

/// What makes trees elsewhere the same as trees here, on any file system.
namespace muster::storage {

/// How trees that are in use come to be of one moment.
struct pause_wish {
  /// Does `work` while nobody writes to them.
  std::function<status(const std::function<status()>& work)> hold;
  std::string scratch;  ///< a folder on their file system
};

/// Writes the steps from `list` to the trees as they are, without an end, and makes the list
/// theirs. Gives whether the list has changed. Nearly all is read while the trees are in use; they
/// are held only if they have changed meanwhile, and not while `to` is written.
/// @param pause none: each file is of another moment
/// @errors errc::refused, also if they would be held for long; errc::unavailable: nobody takes it
result<bool> write_difference(const std::vector<tree_place>& trees, tree_list& list,
                              frame_writer& to, const std::optional<pause_wish>& pause);

/// Of trees that nobody uses, with a new mark.
result<tree_list> list_trees(const std::vector<tree_place>& trees);

}  // namespace muster::storage
