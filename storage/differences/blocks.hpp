#pragma once
#include "storage/differences/tree_list.hpp"

namespace muster::storage {

/// Hears of what differs in a file, from its beginning to its end.
struct block_listener {
  /// Empty content: so many zeros.
  std::function<void(std::uint64_t at, std::uint64_t size, std::string_view content)> differs;
  /// Asked between reads.
  std::function<bool()> goes_on;
};

/// Reads a file up to the size that `listed` has, holes left out, and lists its blocks anew. What
/// was told is what is listed, also if somebody writes meanwhile. False: errno says why not.
bool compare_blocks(int fd, listed_file& listed, std::uint64_t seed, const block_listener& tell);

}  // namespace muster::storage
