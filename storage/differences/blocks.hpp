#pragma once
#include "storage/differences/tree_list.hpp"

namespace muster::storage {

/// Receives the differences in a file, in order of their offsets.
struct block_listener {
  /// Called for each changed range. Empty content means `size` zero bytes.
  std::function<void(std::uint64_t at, std::uint64_t size, std::string_view content)> differs;
  /// Called between reads. False aborts the comparison.
  std::function<bool()> keep_going;
};

/// Reads a file up to the size in `listed`, skipping holes, and updates its block list. The list
/// matches the reported differences even during concurrent writes. Returns false and sets errno on
/// failure.
bool compare_blocks(int fd, listed_file& listed, std::uint64_t seed, const block_listener& report);

}  // namespace muster::storage
