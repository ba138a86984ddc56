#include "storage/disk/steady_file.hpp"

#include "storage/disk/disk_room.hpp"
#include "storage/disk/log_pace.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <unistd.h>

namespace muster::storage {

namespace {

constexpr std::uint64_t room_step_bytes = 16u << 20;  ///< how often room is looked for
constexpr std::uint64_t large_piece_bytes = 4u << 20;
constexpr std::uint64_t on_the_way_max = 32u << 20;

}  // namespace

steady_file::~steady_file() {
  if (fd_ >= 0) ::close(fd_);
}

status steady_file::append(std::string_view part) {
  while (!part.empty()) {
    if (at_ >= room_until_) {
      if (auto room = check_room(path_, room_step_bytes); !room) return room;
      room_until_ = at_ + room_step_bytes;
    }
    const auto n = ::pwrite(fd_, part.data(), std::min<std::size_t>(part.size(), small_piece_bytes),
                            static_cast<off_t>(at_));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0)
      return fail(errc::unavailable, "cannot write " + path_ + ": " + std::strerror(errno));
    at_ += static_cast<std::uint64_t>(n);
    part.remove_prefix(static_cast<std::size_t>(n));
    write_back();
    if (error_ != 0)
      return fail(errc::unavailable, "cannot write " + path_ + ": " + std::strerror(error_));
  }
  return ok();
}

/// Large pieces, some on their way to the disk at a time; while the log is written, small ones.
void steady_file::write_back() {
  for (;;) {
    const bool is_busy = is_log_busy();
    const auto bytes = is_busy ? small_piece_bytes : large_piece_bytes;
    if (at_ < begun_ + bytes) return;
    if (is_busy)
      note(write_between_syncs(fd_, begun_, bytes));
    else
      give(begun_, bytes, SYNC_FILE_RANGE_WRITE);
    begun_ += bytes;
    if (!is_busy && begun_ >= on_the_way_max)
      give(begun_ - on_the_way_max, bytes, SYNC_FILE_RANGE_WAIT_BEFORE);
  }
}

void steady_file::give(std::uint64_t from, std::uint64_t bytes, unsigned how) {
  note(write_range(fd_, from, bytes, how));
}

void steady_file::note(int error) {
  if (error_ == 0) error_ = error;
}

void steady_file::begin_sync() {
  if (at_ > begun_) give(begun_, at_ - begun_, SYNC_FILE_RANGE_WRITE);
  begun_ = at_;
}

status steady_file::sync() {
  if (::fsync(fd_) != 0) note(errno);
  if (error_ == 0) return ok();
  return fail(errc::unavailable, "cannot write " + path_ + ": " + std::strerror(error_));
}

}  // namespace muster::storage
