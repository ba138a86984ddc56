#include "http/server/connection_stream.hpp"

#include "http/server/worker_pool.hpp"
#include "schemas/basic/log_lines.hpp"

#include <array>
#include <poll.h>

namespace muster::http {

namespace {

constexpr std::size_t upload_part_bytes = 256U << 10;  // httplib reads only 4 KiB at a time
constexpr std::size_t gathered_response_bytes = 64U << 10;

std::string pause_limit_text() {
  return "the client has paused for longer than the limit of " +
         std::to_string(bounds::pause_time_max.count()) + " minutes";
}

}  // namespace

/// Waits for a client that may pause. Returns false at the limit, or if the client has lost its
/// rights.
bool connection_stream::wait_for_client(tls::io what, clock::time_point since) {
  constexpr int check_interval_ms = 1000;
  worker_pool::release_this_thread();
  pollfd ready{c_.stream->fd(), static_cast<short>(what == tls::io::wants_write ? POLLOUT : POLLIN),
               0};
  while (!c_.has_lost_rights && !has_paused_too_long_) {
    if (::poll(&ready, 1, check_interval_ms) > 0) return true;
    has_paused_too_long_ = clock::now() > since + bounds::pause_time_max;
  }
  return false;
}

ssize_t connection_stream::read(char* to, size_t size) {
  if (is_handled_) return -1;
  flush();  // "100 Continue" must go out before the body comes
  if (before_reading_ && !c_.has_buffered_bytes()) {
    if (!before_reading_()) return -1;
    c_.read_ahead(upload_part_bytes);
  }
  if (may_pause_ && !c_.has_buffered_bytes()) {
    const auto since = clock::now();
    for (std::size_t bytes = 0;;) {
      const auto got = c_.stream->try_read(to, size, bytes);
      if (got == tls::io::done) return static_cast<ssize_t>(bytes);
      if (got == tls::io::closed || !wait_for_client(got, since)) return -1;
    }
  }
  // Other clients must keep up a minimum rate.
  const auto due =
      began_ + bounds::body_time_min + std::chrono::seconds(bytes_ / bounds::body_bytes_per_second);
  const auto bytes = c_.read(to, size, std::min(due, clock::now() + bounds::body_time_max));
  if (!bytes) return -1;
  bytes_ += *bytes;
  return static_cast<ssize_t>(*bytes);
}

status connection_stream::read_upload(const httplib::ContentReader& reader, const part_sink& take) {
  status taken = ok();
  std::string gathered;
  if (may_pause_) c_.stream->expect_bulk_data();
  before_reading_ = [&] {
    if (taken && !gathered.empty()) taken = take(gathered);
    gathered.clear();
    return taken.ok();
  };
  bool is_whole = false;
  try {
    is_whole = reader([&](const char* data, size_t size) {
      gathered.append(data, size);
      return gathered.size() < upload_part_bytes || before_reading_();
    });
  } catch (const std::exception&) {
    before_reading_ = nullptr;
    throw;
  }
  if (!std::exchange(before_reading_, nullptr)()) return taken;
  if (is_whole) return ok();
  return fail(errc::bad_request,
              "the upload ended early" + (has_paused_too_long_ ? ": " + pause_limit_text() : ""));
}

bool connection_stream::send(std::string_view bytes) {
  if (!may_pause_) return c_.stream->write_all(bytes, clock::now() + bounds::body_time_max).ok();
  for (auto since = clock::now(); !bytes.empty();) {
    std::size_t sent = 0;
    const auto got = c_.stream->try_write(bytes.data(), bytes.size(), sent);
    bytes.remove_prefix(sent);
    if (got == tls::io::done)
      since = clock::now();
    else if (got == tls::io::closed || !wait_for_client(got, since))
      break;
  }
  if (has_paused_too_long_ && !bytes.empty())
    log_line(log_part::server, log_level::warning,
             "Aborted a download to " + c_.peer.address + ": " + pause_limit_text());
  return bytes.empty();
}

ssize_t connection_stream::write(const char* from, size_t size) {
  if (out_.size() + size <= gathered_response_bytes) {
    out_.append(from, size);
    return static_cast<ssize_t>(size);
  }
  c_.stream->limit_queueing();
  if (may_pause_) c_.stream->expect_bulk_data();
  failed_ = !flush() || !send({from, size});
  return failed_ ? -1 : static_cast<ssize_t>(size);
}

bool connection_stream::flush() {
  if (!out_.empty() && !failed_) failed_ = !send(out_);
  out_.clear();
  return !failed_;
}

void connection_stream::skip(std::size_t size) {
  for (std::array<char, 4096> part{}; size > 0;) {
    const auto bytes = read(part.data(), std::min(size, part.size()));
    if (bytes <= 0) return;
    size -= static_cast<std::size_t>(bytes);
  }
}

void connection_stream::get_remote_ip_and_port(std::string& ip, int& port) const {
  ip = c_.peer.address;
  port = 0;
}

void connection_stream::get_local_ip_and_port(std::string& ip, int& port) const {
  ip.clear();
  port = 0;
}

}  // namespace muster::http
