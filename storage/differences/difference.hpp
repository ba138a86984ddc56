#pragma once
#include "storage/differences/tree_scan.hpp"

/// Computes the differences that make remote directory trees equal to local ones, on any file
/// system.
namespace muster::storage {

/// How to pause the writers of directory trees that are in use, to get a consistent state.
struct pause_options {
  /// Runs `work` while nothing writes to the directory trees.
  std::function<status(const std::function<status()>& work)> hold;
  std::string scratch;  ///< a directory for temporary files, on the same file system as the trees
};

/// Writes the differences between `list` and the current directory trees to `to`, as a stream of
/// `step` records without the end frame, and updates `list`. Returns whether the list has changed.
/// Nearly everything is read while the trees are in use. Processes that write to the trees are
/// paused only if the trees changed meanwhile, and never while data is written to `to`.
/// @param pause if not given, the files may be from different points in time
/// @errors errc::refused, also if the pause would be long; errc::unavailable: the output is closed
result<bool> write_difference(const std::vector<scan_root>& trees, tree_list& list,
                              frame_writer& to, const std::optional<pause_options>& pause);

/// Scans directory trees that are not in use, and returns a list of their files with a new id.
result<tree_list> list_trees(const std::vector<scan_root>& trees);

}  // namespace muster::storage
