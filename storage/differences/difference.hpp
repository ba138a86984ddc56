#pragma once
#include "storage/differences/tree_scan.hpp"

/// Computes the differences that make remote directory trees equal to local ones, on any file
/// system.
namespace muster::storage {

/// How to get a consistent state of trees that are in use.
struct pause_options {
  /// Runs `work` while nothing writes to the trees.
  std::function<status(const std::function<status()>& work)> hold;
  std::string scratch;  ///< a directory on the trees' file system
};

/// Writes the steps from `list` to the current trees, without the end frame, and updates `list`.
/// Returns whether the list has changed. Nearly everything is read while the trees are in use. They
/// are paused only if they changed meanwhile, and never while `to` is written.
/// @param pause none: the files may be from different points in time
/// @errors errc::refused, also if the pause would be long; errc::unavailable: the output is closed
result<bool> write_difference(const std::vector<scan_root>& trees, tree_list& list,
                              frame_writer& to, const std::optional<pause_options>& pause);

/// Lists trees that are not in use. The list gets a new mark.
result<tree_list> list_trees(const std::vector<scan_root>& trees);

}  // namespace muster::storage
