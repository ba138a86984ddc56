#include "actors/workflows/sessions/exec_output.hpp"

#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// A client may read this much output only after the operation has ended.
constexpr std::size_t output_backlog_bytes_max = 1U << 20;
/// A full queue is refilled only when it is almost empty, because appending moves its unsent bytes.
constexpr std::size_t refill_below_bytes = 64U << 10;
/// Less output fits into the client's own socket buffer. The stock client reads this much even if
/// its standard output is a pipe that nobody reads.
constexpr std::size_t first_ping_after_bytes = 32U << 10;
constexpr std::size_t bulk_read_bytes = 256U << 10;
constexpr auto first_pong_time_max = std::chrono::seconds(3);
constexpr std::string_view first_ping = "output begun";
constexpr std::string_view last_ping = "output ended";

}  // namespace

std::shared_ptr<exec_output> exec_output::on(std::shared_ptr<websocket> socket) {
  auto output = std::make_shared<exec_output>();
  socket->on_pong = [weak = std::weak_ptr(output)](std::string_view payload) {
    const auto self = weak.lock();
    if (self && payload == first_ping) self->has_first_pong_ = true;
    if (!self || payload != last_ping || !self->has_sent_last_ping_) return;
    self->has_last_pong_ = true;
    self->finish();
  };
  output->socket_ = std::move(socket);
  return output;
}

bool exec_output::is_blocked() const {
  return was_queue_full_ && socket_->backlog_bytes() > refill_below_bytes;
}

void exec_output::read_from(int& fd) {
  if (buffer_.empty()) buffer_.resize(first_ping_after_bytes / 2);
  const auto bytes = ::read(fd, buffer_.data(), buffer_.size());
  if (bytes < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (bytes > 0) send({buffer_.data(), static_cast<std::size_t>(bytes)});
  if (bytes <= 0 || has_lost_bytes_) {
    ::close(std::exchange(fd, -1));
    return;
  }
  if (first_ping_at_ || sent_bytes_ < first_ping_after_bytes) return;
  first_ping_at_ = std::chrono::steady_clock::now();
  socket_->send(ws_op::ping, first_ping);
  buffer_.resize(bulk_read_bytes);
  ::fcntl(fd, F_SETPIPE_SZ, static_cast<int>(bulk_read_bytes));  // a terminal keeps its size
}

void exec_output::send(std::string_view bytes) {
  sent_bytes_ += bytes.size();
  if (!socket_->send(ws_op::binary, bytes)) has_lost_bytes_ = true;
  was_queue_full_ = socket_->backlog_bytes() > output_backlog_bytes_max;
}

void exec_output::ask_for_confirmation() {
  if (!first_ping_at_) return finish();
  has_sent_last_ping_ = true;
  socket_->send(ws_op::ping, last_ping);
}

void exec_output::finish() {
  if (is_finished_.exchange(true)) return;
  socket_->send(ws_op::text, "");
  socket_->close_after_delivery(first_ping_at_ && !has_last_pong_);
}

bool exec_output::awaits_confirmation() const {
  if (!first_ping_at_ || has_last_pong_ || socket_->end()) return false;
  return has_first_pong_ ||
         std::chrono::steady_clock::now() < *first_ping_at_ + first_pong_time_max;
}

stream_end exec_output::end() const {
  if (has_last_pong_) return stream_end::complete;
  // A client that ignores pings may reset its connection after it has read everything.
  if (has_first_pong_ && socket_->end().value_or(stream_end::complete) != stream_end::complete)
    return stream_end::broken;
  // A client that answers pings has not read everything if it leaves without the last answer.
  const bool has_left_early = has_first_pong_ && socket_->end();
  return has_lost_bytes_ || has_left_early ? stream_end::abandoned : stream_end::complete;
}

}  // namespace muster::workflows
