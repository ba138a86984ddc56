#pragma once
#include <set>
#include <string>

/// Finds the metadata that rsync does not carry to another server.
namespace muster::storage {

/// What the other server has agreed to receive.
struct sent_metadata {
  bool has_hard_links = false;
  bool has_attributes = false;
};

/// Returns an entry (see `left_out_entry`) for each file below `root` that arrives without a hard
/// link or an extended attribute, or that cannot be checked. Does not follow symbolic links.
std::set<std::string> find_unsent_metadata(std::string root, sent_metadata sent);

}  // namespace muster::storage
