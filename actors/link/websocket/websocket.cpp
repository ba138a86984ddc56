#include "actors/link/websocket/websocket.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/limits.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <simdjson.h>

#include <algorithm>

namespace muster {

namespace {

/// The total queued bytes of all sockets with `disconnect_if_slow`.
std::atomic<std::size_t> backlog_of_all{0};

std::string base64_of(const unsigned char* bytes, int size) {
  unsigned char encoded[32];
  const int n = EVP_EncodeBlock(encoded, bytes, size);
  return {reinterpret_cast<const char*>(encoded), static_cast<std::size_t>(n)};
}

}  // namespace

std::string websocket_accept(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  unsigned char digest[20];
  EVP_Digest(text.data(), text.size(), digest, nullptr, EVP_sha1(), nullptr);
  return base64_of(digest, sizeof digest);
}

std::string websocket_key() {
  unsigned char bytes[16]{};
  RAND_bytes(bytes, sizeof bytes);
  return base64_of(bytes, sizeof bytes);
}

websocket::websocket(std::shared_ptr<tls::stream> on, std::function<void()> want_write)
    : on_(std::move(on)),
      want_write_(std::move(want_write)),
      last_sent_(std::chrono::steady_clock::now()) {}

websocket::~websocket() { backlog_of_all -= counted_; }

bool websocket::is_open() const {
  const std::lock_guard guard(lock_);
  return !closing_ && !ended_;
}

std::size_t websocket::backlog_bytes() const {
  const std::lock_guard guard(lock_);
  return closing_ || ended_ ? 0 : out_.size() - written_;
}

void websocket::pause(bool on) {
  if (paused_.exchange(on) && !on) want_write_();
}

bool websocket::wants_write() const {
  const std::lock_guard guard(lock_);
  return !out_.empty() || (closing_ && !has_sent_end_);
}

std::string websocket::frame_of(ws_op op, std::string_view data) {
  std::string out(1, static_cast<char>(0x80 | static_cast<unsigned char>(op)));
  const int length_bytes = data.size() < 126 ? 0 : data.size() < 65536 ? 2 : 8;
  out += static_cast<char>(length_bytes == 0 ? data.size() : length_bytes == 2 ? 126 : 127);
  for (int shift = 8 * length_bytes - 8; shift >= 0; shift -= 8)
    out += static_cast<char>(data.size() >> shift & 0xff);
  out += data;
  return out;
}

bool websocket::queue(std::string_view frames) {
  const auto waits = out_.size() - written_ + frames.size();
  if (waits > limits::websocket_queue_bytes_max) return false;
  if (keeps_up_ && waits > limits::listener_bytes_free &&
      backlog_of_all + frames.size() > limits::listeners_bytes_max)
    return false;
  last_sent_ = std::chrono::steady_clock::now();
  if (out_.empty()) last_taken_ = last_sent_;
  out_ += frames;
  count_backlog();
  return true;
}

void websocket::count_backlog() {
  if (!keeps_up_) return;
  const auto now = out_.size() - written_;
  backlog_of_all += now - counted_;  // unsigned wraparound handles a decrease
  counted_ = now;
}

/// Writes as much as the socket accepts. Returns false if the connection is broken.
bool websocket::flush() {
  bool takes = true;
  while (takes && written_ < out_.size()) {
    std::size_t given = 0;
    const auto got = on_->try_write(out_.data() + written_, out_.size() - written_, given);
    written_ += given;
    if (given != 0) last_taken_ = std::chrono::steady_clock::now();
    if (got == tls::io::closed) return false;
    takes = got == tls::io::done;
  }
  if (written_ > out_.size() / 2) {
    out_.erase(0, written_);
    written_ = 0;
  }
  count_backlog();
  return true;
}

bool websocket::send(ws_op op, std::string_view data) { return send_frames(frame_of(op, data)); }

bool websocket::send_frames(std::string_view frames) {
  bool more = false;
  {
    const std::lock_guard guard(lock_);
    if (closing_ || ended_) return false;
    if (!queue(frames) || !flush()) {
      closing_ = true;
      on_->shutdown();
      return false;
    }
    more = !out_.empty();
  }
  if (more) want_write_();
  return true;
}

void websocket::close(unsigned code, std::string_view why) {
  {
    const std::lock_guard guard(lock_);
    if (closing_ || ended_) return;
    closing_ = true;
    std::string payload{static_cast<char>(code >> 8), static_cast<char>(code & 0xff)};
    payload += why.substr(0, 120);
    if (!queue(frame_of(ws_op::close, payload)) || !flush()) {
      on_->shutdown();
      return;
    }
  }
  want_write_();
}

void websocket::close_after_delivery() {
  awaits_peer_ = true;
  close();
}

bool websocket::write_more() {
  const std::lock_guard guard(lock_);
  if (!flush()) return false;
  if (!closing_ || !out_.empty()) return true;
  // The peer still answers the pings among its unread data, which fails on a closed connection.
  if (awaits_peer_ && !std::exchange(has_sent_end_, true)) on_->end_writing();
  return awaits_peer_;
}

bool websocket::ping_if_idle(std::chrono::steady_clock::time_point now) {
  bool more = false;
  {
    const std::lock_guard guard(lock_);
    if (ended_) return false;
    if (closing_) return awaits_peer_ || now < last_sent_ + limits::websocket_goodbye_max;
    if (keeps_up_ && !out_.empty() && now > last_taken_ + limits::listener_silence_max)
      return false;
    // A peer that is sending may have closed its socket already. Its kernel would answer a ping
    // with a reset, and discard the data that it has not sent yet.
    if (paused_) last_received_ = now;
    if (now < std::max(last_sent_, last_received_) + limits::websocket_ping_period) return true;
    // If the queue is full, the connection is not idle and needs no ping.
    if (!queue(frame_of(ws_op::ping, "keepalive"))) return true;
    if (!flush()) return false;
    more = !out_.empty();
  }
  if (more) want_write_();
  return true;
}

void websocket::on_closed() {
  {
    const std::lock_guard guard(lock_);
    if (ended_) return;
    ended_ = true;
  }
  if (on_close) on_close();
}

bool websocket::fail_with(unsigned code) {
  close(code);
  return false;
}

bool websocket::receive_bytes(std::string_view bytes) {
  last_received_ = std::chrono::steady_clock::now();
  in_ += bytes;
  bool whole = true;
  while (whole)
    if (!parse_frame(whole)) return false;
  return true;
}

bool websocket::parse_frame(bool& whole) {
  whole = false;
  const auto byte = [this](std::size_t i) { return static_cast<unsigned char>(in_[i]); };
  if (in_.size() < 2) return true;
  const bool is_last = byte(0) & 0x80;
  const auto op = static_cast<ws_op>(byte(0) & 15);
  // Extension bits and unmasked client frames are protocol errors.
  if ((byte(0) & 0x70) || !(byte(1) & 0x80)) return fail_with(1002);
  std::uint64_t size = byte(1) & 127;
  std::size_t head = 2;
  const std::size_t length_bytes = size == 126 ? 2 : size == 127 ? 8 : 0;
  if (length_bytes != 0) {
    if (in_.size() < 2 + length_bytes) return true;
    size = 0;
    for (std::size_t i = 0; i < length_bytes; ++i) size = size << 8 | byte(2 + i);
    head += length_bytes;
  }
  const bool is_control = static_cast<unsigned char>(op) >= 8;
  if (is_control && (size > 125 || !is_last)) return fail_with(1002);
  if (size > limits::websocket_message_bytes_max ||
      message_.size() + size > limits::websocket_message_bytes_max)
    return fail_with(1009);
  if (in_.size() < head + 4 + size) return true;
  std::string payload = in_.substr(head + 4, static_cast<std::size_t>(size));
  for (std::size_t i = 0; i < payload.size(); ++i)
    payload[i] = static_cast<char>(payload[i] ^ in_[head + i % 4]);
  in_.erase(0, head + 4 + static_cast<std::size_t>(size));
  whole = true;
  if (is_control) return handle_control_frame(op, std::move(payload));
  if ((op == ws_op::more) == (message_op_ == ws_op::more)) return fail_with(1002);
  if (op != ws_op::more && op != ws_op::text && op != ws_op::binary) return fail_with(1002);
  if (op != ws_op::more) message_op_ = op;
  message_ += payload;
  if (!is_last) return true;
  const auto finished = std::exchange(message_op_, ws_op::more);
  auto text = std::exchange(message_, {});
  if (finished == ws_op::text && !simdjson::validate_utf8(text)) return fail_with(1007);
  if (on_message) on_message(finished, std::move(text));
  return true;
}

bool websocket::handle_control_frame(ws_op op, std::string payload) {
  if (op == ws_op::ping) {
    send(ws_op::pong, payload);
    return true;
  }
  if (op == ws_op::pong) return true;
  if (op != ws_op::close) return fail_with(1002);
  was_reset_ = false;  // everything before the close frame has arrived
  close(payload.size() >= 2 ? static_cast<unsigned>(static_cast<unsigned char>(payload[0]) << 8 |
                                                    static_cast<unsigned char>(payload[1]))
                            : 1000);
  return false;
}

}  // namespace muster
