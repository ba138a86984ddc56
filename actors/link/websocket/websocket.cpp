#include "actors/link/websocket/websocket.hpp"

#include "actors/link/tls/lost_peer.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/limits.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <simdjson.h>

#include <algorithm>
#include <cstring>

namespace muster {

namespace {

/// The total queued bytes of all sockets with `disconnect_if_slow`.
std::atomic<std::size_t> backlog_of_all{0};

std::string base64_of(const unsigned char* bytes, int size) {
  unsigned char encoded[32];
  const int n = EVP_EncodeBlock(encoded, bytes, size);
  return {reinterpret_cast<const char*>(encoded), static_cast<std::size_t>(n)};
}

std::string header_of(ws_op op, std::size_t size) {
  std::string out(1, static_cast<char>(0x80 | static_cast<unsigned char>(op)));
  const int length_bytes = size < 126 ? 0 : size < 65536 ? 2 : 8;
  out += static_cast<char>(length_bytes == 0 ? size : length_bytes == 2 ? 126 : 127);
  for (int shift = 8 * length_bytes - 8; shift >= 0; shift -= 8)
    out += static_cast<char>(size >> shift & 0xff);
  return out;
}

bool is_control(ws_op op) { return static_cast<unsigned char>(op) >= 8; }

/// Removes the mask from payload bytes that begin at `offset` in their frame.
void unmask(char* bytes, std::size_t size, const char (&mask)[4], std::uint64_t offset) {
  char pattern[8];
  for (std::size_t i = 0; i < sizeof pattern; ++i) pattern[i] = mask[(offset + i) % 4];
  std::uint64_t wide = 0;
  std::memcpy(&wide, pattern, sizeof wide);
  std::size_t at = 0;
  for (; at + sizeof wide <= size; at += sizeof wide) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes + at, sizeof word);
    word ^= wide;
    std::memcpy(bytes + at, &word, sizeof word);
  }
  for (; at < size; ++at) bytes[at] = static_cast<char>(bytes[at] ^ pattern[at % 4]);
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
  return header_of(op, data.size()).append(data);
}

std::optional<stream_end> websocket::end() const {
  const std::lock_guard guard(lock_);
  return ended_;
}

void websocket::require_close_notify() { on_->require_close_notify(); }

bool websocket::queue(std::string_view frames, std::string_view rest) {
  const auto waits = out_.size() - written_ + frames.size() + rest.size();
  if (waits > limits::websocket_queue_bytes_max) return false;
  if (keeps_up_ && waits > limits::listener_bytes_free &&
      backlog_of_all + frames.size() > limits::listeners_bytes_max)
    return false;
  last_sent_ = std::chrono::steady_clock::now();
  if (out_.empty()) last_taken_ = last_sent_;
  if (written_ >= out_.size() - written_) out_.erase(0, std::exchange(written_, 0));
  if (rest.size() > tls::record_batch::record_bytes && !keeps_up_) on_->expect_bulk_data();
  out_.append(frames).append(rest);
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
  if (written_ == out_.size()) out_.erase(0, std::exchange(written_, 0));
  count_backlog();
  return true;
}

bool websocket::send(ws_op op, std::string_view data) {
  return send_encoded(header_of(op, data.size()), data);
}

bool websocket::send_frames(std::string_view frames) { return send_encoded(frames, {}); }

bool websocket::send_encoded(std::string_view frames, std::string_view rest) {
  bool more = false;
  {
    const std::lock_guard guard(lock_);
    if (closing_ || ended_) return false;
    if (!queue(frames, rest) || !flush()) {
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

void websocket::close_after_delivery(bool awaits_pong) {
  awaits_peer_ = true;
  if (awaits_pong) {
    const std::lock_guard guard(lock_);
    has_sent_end_ = true;  // the close frame is the only end
  }
  close();
}

bool websocket::write_more() {
  std::unique_lock guard(lock_);
  const bool had_backlog = !out_.empty();
  if (!flush()) return false;
  if (closing_ && out_.empty()) {
    if (!has_sent_end_) has_sent_end_ = on_->try_end_writing();
    // The peer still answers the pings among its unread data, which fails on a closed connection.
    return awaits_peer_ || !has_sent_end_;
  }
  guard.unlock();
  if (had_backlog && on_written) on_written();
  return true;
}

bool websocket::ping_if_idle(std::chrono::steady_clock::time_point now) {
  bool more = false;
  {
    const std::lock_guard guard(lock_);
    if (ended_) return false;
    if (closing_)
      return awaits_peer_ ? !tls::has_lost_peer(*on_)
                          : now < last_sent_ + limits::websocket_goodbye_max;
    if (keeps_up_ && !out_.empty() && now > last_taken_ + limits::listener_silence_max)
      return false;
    // A peer that is sending may have closed its socket already. Its kernel would answer a ping
    // with a reset, and discard the data that it has not sent yet.
    if (paused_) last_received_ = now;
    if (now < std::max(last_sent_, last_received_) + limits::websocket_ping_period) return true;
    if (tls::has_lost_peer(*on_)) return false;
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
    ended_ = end_of_input();
  }
  if (on_close) on_close();
}

stream_end websocket::end_of_input() const {
  if (has_protocol_error_ || !header_.empty() || frame_ || message_op_ != ws_op::more)
    return stream_end::broken;
  if (has_received_close_) return stream_end::complete;
  if (!has_read_all_) return stream_end::abandoned;
  return on_->is_broken() ? stream_end::broken : stream_end::complete;
}

bool websocket::fail_with(unsigned code) {
  has_protocol_error_ = true;
  close(code);
  return false;
}

bool websocket::receive_bytes(std::string_view bytes) {
  last_received_ = std::chrono::steady_clock::now();
  while (!bytes.empty()) {
    const auto wanted = frame_ ? frame_->size - frame_->received : header_bytes() - header_.size();
    const auto part = bytes.substr(0, static_cast<std::size_t>(wanted));
    bytes.remove_prefix(part.size());
    if (frame_) {
      take_payload(part);
    } else {
      header_ += part;
      // Extension bits and unmasked client frames are protocol errors.
      if (header_.size() == 2 && ((header_[0] & 0x70) != 0 || (header_[1] & 0x80) == 0))
        return fail_with(1002);
      if (header_.size() == header_bytes() && !begin_frame()) return false;
    }
    if (frame_ && frame_->received == frame_->size && !end_frame()) return false;
  }
  return true;
}

/// Returns the length of the next header, as far as its first bytes show it.
std::size_t websocket::header_bytes() const {
  if (header_.size() < 2) return 2;
  const int size = header_[1] & 127;
  return 2 + (size == 126 ? 2 : size == 127 ? 8 : 0) + sizeof incoming_frame::mask;
}

bool websocket::begin_frame() {
  const auto header = std::exchange(header_, {});
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(header[i]); };
  auto& frame = frame_.emplace(incoming_frame{});
  frame.op = static_cast<ws_op>(byte(0) & 15);
  frame.is_last = (byte(0) & 0x80) != 0;
  const auto mask_at = header.size() - sizeof frame.mask;
  frame.size = mask_at == 2 ? byte(1) & 127U : 0;
  for (std::size_t i = 2; i < mask_at; ++i) frame.size = frame.size << 8 | byte(i);
  header.copy(frame.mask, sizeof frame.mask, mask_at);
  if (is_control(frame.op)) return (frame.size <= 125 && frame.is_last) || fail_with(1002);
  const bool begins_message = frame.op == ws_op::text || frame.op == ws_op::binary;
  if (message_op_ == ws_op::more ? !begins_message : frame.op != ws_op::more)
    return fail_with(1002);
  if (!on_data && frame.size > limits::websocket_message_bytes_max - message_.size())
    return fail_with(1009);
  if (begins_message && on_data) on_->expect_bulk_data();
  if (begins_message) message_op_ = frame.op;
  is_message_empty_ = (begins_message || is_message_empty_) && frame.size == 0;
  return true;
}

void websocket::take_payload(std::string_view masked) {
  auto& to = is_control(frame_->op) ? control_ : message_;
  to += masked;
  unmask(to.data() + to.size() - masked.size(), masked.size(), frame_->mask, frame_->received);
  frame_->received += masked.size();
  if (!on_data || is_control(frame_->op)) return;
  on_data(message_);
  message_.clear();
}

bool websocket::end_frame() {
  const auto frame = *std::exchange(frame_, std::nullopt);
  if (is_control(frame.op)) return handle_control_frame(frame.op, std::exchange(control_, {}));
  if (!frame.is_last) return true;
  const auto finished = std::exchange(message_op_, ws_op::more);
  if (on_data && !is_message_empty_) return true;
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
  if (op == ws_op::pong) {
    if (on_pong) on_pong(payload);
    return true;
  }
  if (op != ws_op::close) return fail_with(1002);
  has_received_close_ = true;
  close(payload.size() >= 2 ? static_cast<unsigned>(static_cast<unsigned char>(payload[0]) << 8 |
                                                    static_cast<unsigned char>(payload[1]))
                            : 1000);
  return false;
}

}  // namespace muster
