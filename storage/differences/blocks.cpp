#include "storage/differences/blocks.hpp"

#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace muster::storage {

namespace {

constexpr std::uint64_t read_bytes = 256U << 10;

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

std::uint64_t block_bytes_for(std::uint64_t size) {
  constexpr std::uint64_t medium = 2ULL << 30;
  constexpr std::uint64_t large = 64ULL << 30;
  return size < medium ? 4U << 10 : size < large ? 8U << 10 : 16U << 10;
}

bool compare_blocks(int fd, listed_file& listed, std::uint64_t seed, const block_listener& report,
                    const byte_ranges& only) {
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
  const auto keep_up_to = [&](std::uint64_t end) {
    for (; was != before.end() && was->number * each < end; ++was) listed.blocks.push_back(*was);
  };
  const auto compare = [&](std::uint64_t at, std::string_view block) {
    if (is_all_zeros(block)) return;
    zeros_up_to(at);
    listed.blocks.push_back({at / each, quick_digest(block, seed)});
    const bool was_there = was != before.end() && was->number == at / each;
    if (was_there && *was++ == listed.blocks.back()) return;
    const auto content = block.substr(0, size - at);
    report.differs(at, content.size(), content);
  };
  const auto rounded_up = [&](std::uint64_t bytes) { return (bytes + each - 1) / each * each; };
  std::string piece(std::min(read_bytes, rounded_up(size)), '\0');
  std::uint64_t limit = 0;
  for (const auto& range : only) {
    auto at = std::min(size, std::max(limit, range.begin / each * each));
    limit = std::min(size, rounded_up(std::min(size, range.end)));
    keep_up_to(at);
    while (at < limit && (at = next_data_offset(fd, at, size)) < limit) {
      at -= at % each;
      const auto end = std::min(limit, at + piece.size());
      const auto got = read_at(fd, at, piece.data(), end - at);
      if (!got || !report.keep_going()) return false;
      // The last block is padded with the zeros that it would have if the file grew.
      std::memset(piece.data() + *got, 0, rounded_up(end - at) - *got);
      for (std::string_view rest = piece; at < end; at += each, rest.remove_prefix(each))
        compare(at, rest.substr(0, each));
    }
    zeros_up_to(limit);
  }
  keep_up_to(size);
  return true;
}

}  // namespace muster::storage
