#pragma once
#include "storage/differences/frames.hpp"

namespace muster::storage {

/// What a difference of trees is made of. Each says what is, not what to do: a replay that was cut
/// short is begun again, and ends the same. Numbers stay, as differences lie on disks.
enum class step : unsigned char {
  nothing = 1,   ///< its sender is still at work
  tree = 2,      ///< name; what follows lies in it, up to its `done`
  folder = 3,    ///< name; the same
  file = 4,      ///< name, size; as it was, but for what follows up to its `done`
  new_file = 5,  ///< the same, beginning with zeros
  bytes = 6,     ///< place, content
  zeros = 7,     ///< place, size
  done = 8,      ///< facts
  other = 9,     ///< name, facts: a link, device, pipe or socket
  alias = 10,    ///< name, path of the same file's first name
  gone = 11,     ///< name
};

inline frame_writer& say(frame_writer& to, step what) {
  return to.number(static_cast<std::uint64_t>(what));
}

}  // namespace muster::storage
