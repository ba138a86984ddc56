#pragma once
#include "actors/rpc/call.hpp"

/// The calls by which members copy image files.
namespace muster::images {

/// Asks for the file's list of chunks, in the format of `storage::parse_chunks`.
struct list_chunks {
  using reply = rpc::bulk;
  std::string fingerprint{};
};
/// Asks for the file, which may still be arriving on that member.
struct read_image {
  using reply = rpc::bulk;
  std::string fingerprint{};
  std::uint64_t first = 0;
  std::uint64_t bytes = 0;  ///< 0 for the whole file
};
/// Makes the member read its file, and delete the file if it is damaged. Replies whether the file
/// is intact.
struct check_image {
  using reply = rpc::flag;
  std::string fingerprint{};
};
/// Makes the member get the file. Replies once the member has the file.
struct fetch_image {
  std::string fingerprint{};
  std::vector<member_id> sources{};  ///< the members to ask first
};

}  // namespace muster::images
