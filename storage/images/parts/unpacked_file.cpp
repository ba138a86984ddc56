#include "storage/images/parts/unpacked_file.hpp"

#include <archive.h>

#include <algorithm>
#include <cstring>

namespace muster::storage {

namespace {

constexpr std::size_t hole_block_bytes = 4096;
constexpr std::int64_t writeback_step_bytes = 4 << 20;

bool is_hole(std::string_view bytes) {
  return bytes.front() == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0;
}

}  // namespace

bool unpacked_file::write(std::string_view bytes, std::int64_t offset) {
  const auto write_run = [&](std::size_t from, std::size_t to) {
    return from == to || archive_write_data_block(writer_, bytes.data() + from, to - from,
                                                  offset + static_cast<std::int64_t>(from)) >= 0;
  };
  std::size_t run_begin = 0;
  for (std::size_t at = 0; at < bytes.size();) {
    const auto block = bytes.substr(
        at, hole_block_bytes - (static_cast<std::size_t>(offset) + at) % hole_block_bytes);
    if (is_hole(block)) {
      if (!write_run(run_begin, at)) return false;
      run_begin = at + block.size();
    }
    at += block.size();
  }
  if (!write_run(run_begin, bytes.size())) return false;
  start_writeback(offset + static_cast<std::int64_t>(bytes.size()));
  return true;
}

/// Lets the disk work while the archive is read. This is only a hint: the sync of the file system
/// after the last file writes the rest, and reports all errors.
void unpacked_file::start_writeback(std::int64_t end) {
  end -= end % writeback_step_bytes;
  if (end <= writeback_end_) return;
  if (!file_) file_.emplace(::open(path_.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  (void)::sync_file_range(file_->fd, writeback_end_, end - writeback_end_, SYNC_FILE_RANGE_WRITE);
  writeback_end_ = end;
}

}  // namespace muster::storage
