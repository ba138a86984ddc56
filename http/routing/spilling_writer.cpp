#include "http/routing/spilling_writer.hpp"

#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"

#include <atomic>
#include <cstring>
#include <poll.h>
#include <sys/socket.h>
#include <utility>

namespace muster::http {

namespace {

constexpr std::chrono::milliseconds check_interval{1000};
std::atomic<std::uint64_t> bytes_in_all_files{0};

}  // namespace

spilling_writer::~spilling_writer() { bytes_in_all_files -= spilled_bytes_ - freed_bytes_; }

/// Frees the part of the file that has been read. Without hole punching, the part stays counted.
void spilling_writer::free_loaded_part() {
  constexpr std::uint64_t step_bytes = 4U << 20;
  const auto end = loaded_bytes_ - loaded_bytes_ % step_bytes;
  if (end > freed_bytes_ &&
      ::fallocate(file_->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                  static_cast<off_t>(freed_bytes_), static_cast<off_t>(end - freed_bytes_)) == 0)
    bytes_in_all_files -= end - std::exchange(freed_bytes_, end);
}

status spilling_writer::send_some(std::string_view& bytes,
                                  std::chrono::milliseconds timeout) const {
  MUSTER_TRY(timeout.count() > 0 && wait_budget_.count() <= 0 ? may_wait_() : ok());
  pollfd writable{socket_, POLLOUT, 0};
  if (::poll(&writable, 1, static_cast<int>(timeout.count())) <= 0) return ok();
  const auto sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent < 0 && errno != EAGAIN && errno != EINTR)
    return fail(errc::refused, "the client has closed the connection");
  bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(sent, 0)));
  return ok();
}

status spilling_writer::send_spilled(bool waits) {
  constexpr std::uint64_t part_bytes = 256U << 10;
  while (!unsent_.empty() || loaded_bytes_ < spilled_bytes_) {
    if (unsent_.empty()) {
      loaded_.resize(std::min(part_bytes, spilled_bytes_ - loaded_bytes_));
      if (storage::read_at(file_->fd, loaded_bytes_, loaded_.data(), loaded_.size()) !=
          loaded_.size())
        return fail(errc::unavailable, "Failed to read the buffered response in " + directory_ +
                                           ": " + std::strerror(errno));
      loaded_bytes_ += loaded_.size();
      unsent_ = loaded_;
      free_loaded_part();
    }
    const auto before = unsent_.size();
    MUSTER_TRY(send_some(unsent_, waits ? check_interval : std::chrono::milliseconds::zero()));
    if (!waits && unsent_.size() == before) break;
  }
  return ok();
}

/// Returns false if the disk cannot take the bytes. All files together take at most a quarter of
/// the space that is available without them.
bool spilling_writer::spill(std::string_view bytes) {
  if (directory_.empty() ||
      !storage::check_room(directory_, 3 * bytes_in_all_files + 4 * bytes.size()))
    return false;
  if (!file_) file_.emplace(::open(directory_.c_str(), O_RDWR | O_TMPFILE | O_CLOEXEC, 0600));
  if (::lseek(file_->fd, static_cast<off_t>(spilled_bytes_), SEEK_SET) < 0 ||
      !storage::write_all(file_->fd, bytes))
    return false;
  spilled_bytes_ += bytes.size();
  bytes_in_all_files += bytes.size();
  return true;
}

status spilling_writer::finish() {
  may_wait_ = [] { return ok(); };  // the producer has ended, so it delays nothing
  return send_spilled(true);
}

status spilling_writer::write(std::string_view bytes) {
  while (!bytes.empty() && wait_budget_.count() > 0) {
    const auto began = std::chrono::steady_clock::now();
    MUSTER_TRY(send_some(bytes, std::chrono::ceil<std::chrono::milliseconds>(wait_budget_)));
    wait_budget_ -= std::chrono::steady_clock::now() - began;
  }
  if (bytes.empty()) return ok();
  if (spill(bytes)) return send_spilled(false);
  auto sent = send_spilled(true);
  while (sent && !bytes.empty()) sent = send_some(bytes, check_interval);
  return sent;
}

}  // namespace muster::http
