#include "storage/differences/blocks.hpp"

#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace muster::storage {

namespace {

constexpr std::uint64_t read_bytes = 256U << 10;

/// Returns the block size in which a file of this size is compared: 4 KiB, or 16 KiB for large
/// files to keep the list of block digests small.
std::uint64_t block_bytes_for(std::uint64_t size) {
  constexpr std::uint64_t large = 2ULL << 30;
  return size < large ? 4U << 10 : 16U << 10;
}

bool is_all_zeros(std::string_view block) {
  return block.front() == 0 && std::memcmp(block.data(), block.data() + 1, block.size() - 1) == 0;
}

/// Returns the offset of the first data at or after `from`, skipping holes. On ext4 this call also
/// waits for a write in progress.
std::uint64_t next_data_offset(int fd, std::uint64_t from, std::uint64_t size) {
  const auto at = ::lseek(fd, static_cast<off_t>(from), SEEK_DATA);
  if (at >= 0) return static_cast<std::uint64_t>(at);
  return errno == ENXIO ? size : from;
}

}  // namespace

bool compare_blocks(int fd, listed_file& listed, std::uint64_t seed, const block_listener& report) {
  const auto size = listed.facts.size;
  if (listed.blocks.empty()) listed.block_bytes = block_bytes_for(size);
  const auto each = listed.block_bytes;
  errno = EINVAL;
  if (each == 0 || read_bytes % each != 0) return false;
  const auto before = std::exchange(listed.blocks, {});
  auto was = before.begin();
  const auto zeros_up_to = [&](std::uint64_t end) {
    for (; was != before.end() && was->number * each < end; ++was)
      report.differs(was->number * each, std::min(each, size - was->number * each), {});
  };
  std::string piece(std::min(read_bytes, (size + each - 1) / each * each), '\0');
  for (std::uint64_t at = 0; at < size && (at = next_data_offset(fd, at, size)) < size;) {
    at -= at % each;
    const auto end = std::min(size, at + piece.size());
    const auto got = read_at(fd, at, piece.data(), end - at);
    if (!got || !report.keep_going()) return false;
    // The last block is padded with the zeros that it would have if the file grew.
    std::memset(piece.data() + *got, 0, piece.size() - *got);
    for (std::string_view rest = piece; at < end; at += each, rest.remove_prefix(each)) {
      const auto block = rest.substr(0, each);
      if (is_all_zeros(block)) continue;
      zeros_up_to(at);
      listed.blocks.push_back({at / each, quick_digest(block, seed)});
      const bool was_there = was != before.end() && was->number == at / each;
      if (was_there && *was++ == listed.blocks.back()) continue;
      const auto content = block.substr(0, size - at);
      report.differs(at, content.size(), content);
    }
  }
  zeros_up_to(size);
  return true;
}

}  // namespace muster::storage
