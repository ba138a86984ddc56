#pragma once
#include "storage/differences/frames.hpp"

namespace muster::storage {

/// The steps of a tree difference. Each describes a state rather than an action, so an interrupted
/// replay can be repeated with the same result. The numbers are stored on disk and must not change.
enum class step : unsigned char {
  nothing = 1,    ///< keepalive: the sender is still working
  tree = 2,       ///< name; contains the following steps up to its `done`
  directory = 3,  ///< name; contains the following steps up to its `done`
  file = 4,       ///< name, size; the steps up to its `done` modify the existing file
  new_file = 5,   ///< name, size; like `file`, but starts from zeros
  bytes = 6,      ///< offset, content
  zeros = 7,      ///< offset, size
  done = 8,       ///< metadata
  other = 9,      ///< name, metadata: a symbolic link, device, pipe or socket
  alias = 10,     ///< a hard link: name, path of the file's first name
  gone = 11,      ///< name
};

inline frame_writer& write_step(frame_writer& to, step what) {
  return to.number(static_cast<std::uint64_t>(what));
}

}  // namespace muster::storage
