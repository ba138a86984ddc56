#pragma once
#include "storage/differences/tree_list.hpp"

namespace muster::storage {

/// Receives the differences in a file, in order of their offsets.
struct block_listener {
  /// Called for each changed range. Empty content means `size` zero bytes.
  std::function<void(std::uint64_t at, std::uint64_t size, std::string_view content)> differs;
  /// Called between reads. Returning false aborts the comparison.
  std::function<bool()> keep_going;
};

/// Returns the block size in which a file of this size is compared. Larger files have larger
/// blocks, to keep the list of digests small.
std::uint64_t block_bytes_for(std::uint64_t size);

/// Compares a file with the block digests in `listed`, reports the changed ranges, and updates the
/// digests. Reads up to the size in `listed`, and skips holes. The digests match the reported
/// content even during concurrent writes. Returns false and sets errno on failure.
/// @param only the ranges that may have changed; other blocks are not read, and keep their digests
bool compare_blocks(int fd, listed_file& listed, std::uint64_t seed, const block_listener& report,
                    const byte_ranges& only = {byte_range{}});

}  // namespace muster::storage
