#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/frames.hpp"

namespace muster::storage {

struct replay_options {
  /// Returns the directory for the tree that the stream calls `name`, and creates it if necessary.
  /// Fails if no tree of that name is expected.
  std::function<result<std::string>(const std::string& name)> directory_for;
  /// Called every few megabytes. A failure aborts the replay.
  std::function<status()> keep_going;
  /// Whether an earlier replay of the same steps may already have applied some of them.
  bool is_repeated = false;
};

/// Applies a stream of file changes (steps) to directory trees. Follows no symbolic links, and does
/// not sync to disk.
/// @errors errc::corrupt: the stream is incomplete; errc::unavailable: the disk accepts no more
/// data; errc::refused
status replay_difference(frame_reader& steps, const replay_options& how);

/// Removes `name` recursively. A missing name is no error. Returns false and sets errno on failure.
bool remove_below(int directory, const std::string& name);

}  // namespace muster::storage
