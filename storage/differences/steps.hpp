#pragma once
#include "storage/differences/frames.hpp"

namespace muster::storage {

/// The record types (steps) in a stream of changes to directory trees. Each step describes a state
/// rather than an action, so an interrupted replay can be repeated with the same result. The
/// numbers are stored on disk and must not change.
enum class step : unsigned char {
  /// A keepalive, which shows that the sender is still working.
  nothing = 1,
  /// Enters the root of a directory tree until the matching `done`. Carries the tree's name.
  tree = 2,
  /// Enters a directory until the matching `done`. Carries the directory's name.
  directory = 3,
  /// Opens an existing file for changes until the matching `done`. Carries its name and size.
  file = 4,
  /// Creates a file of zeros, and opens it until the matching `done`. Carries its name and size.
  new_file = 5,
  /// Writes data to the open file. Carries the offset and the content.
  bytes = 6,
  /// Zeroes a range of the open file. Carries the offset and the size.
  zeros = 7,
  /// Closes the current file, directory or tree. Carries its metadata.
  done = 8,
  /// Creates a symbolic link, device, pipe or socket. Carries its name and metadata.
  other = 9,
  /// Creates a hard link. Carries the link's name and the path of the file's first name.
  alias = 10,
  /// Removes a file or directory. Carries its name.
  gone = 11,
};

inline frame_writer& write_step(frame_writer& to, step what) {
  return to.number(static_cast<std::uint64_t>(what));
}

}  // namespace muster::storage
