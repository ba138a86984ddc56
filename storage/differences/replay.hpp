#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/frames.hpp"

namespace muster::storage {

struct replay_wish {
  /// The folder of a tree; it is made if it is not there. @errors there is to be no such tree
  std::function<result<std::string>(const std::string& name)> folder_of;
  /// Called whenever some megabytes have been written; its failure is that of the replay.
  std::function<status()> goes_on;
  /// An earlier replay of the same steps may have got further than this one is.
  bool is_again = false;
};

/// Makes trees what the steps say, up to their end. No link in them is followed, and nothing is
/// synced. @errors errc::corrupt: the steps are not whole; errc::unavailable: the disk takes no
/// more; errc::refused
status replay_difference(frame_reader& steps, const replay_wish& how);

/// With all that lies in it; none there is none to remove. False: errno says why not.
bool remove_below(int folder, const std::string& name);

}  // namespace muster::storage
