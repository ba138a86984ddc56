#include "actors/link/tls/tls_stream.hpp"
#include "actors/link/websocket/websocket.hpp"
#include "schemas/basic/limits.hpp"

namespace muster {

using deadline_at = std::chrono::steady_clock::time_point;

struct blocking_websocket::frame {
  ws_op op = ws_op::more;
  bool is_last = true;
  std::string data;
};

status blocking_websocket::fill(char* to, std::size_t size, deadline_at deadline) {
  while (size > 0) {
    const auto n = on_->read(to, size, deadline);
    MUSTER_TRY(n);
    if (*n == 0) return fail(errc::unavailable, "the remote server closed the connection");
    to += *n;
    size -= *n;
  }
  return ok();
}

result<blocking_websocket::frame> blocking_websocket::next_frame(deadline_at deadline) {
  unsigned char head[2];
  MUSTER_TRY(fill(reinterpret_cast<char*>(head), sizeof head, deadline));
  frame f{static_cast<ws_op>(head[0] & 15), (head[0] & 0x80) != 0, {}};
  std::uint64_t size = head[1] & 127;
  if (size > 125) {
    unsigned char more[8];
    const std::size_t bytes = size == 126 ? 2 : 8;
    MUSTER_TRY(fill(reinterpret_cast<char*>(more), bytes, deadline));
    size = 0;
    for (std::size_t i = 0; i < bytes; ++i) size = size << 8 | more[i];
  }
  if (size > limits::websocket_message_bytes_max)
    return fail(errc::too_large, "a message from the remote server exceeds the size limit");
  char mask[4]{};
  if ((head[1] & 0x80) != 0) MUSTER_TRY(fill(mask, sizeof mask, deadline));
  f.data.resize(static_cast<std::size_t>(size));
  MUSTER_TRY(fill(f.data.data(), f.data.size(), deadline));
  for (std::size_t i = 0; i < f.data.size(); ++i)
    f.data[i] = static_cast<char>(f.data[i] ^ mask[i % 4]);
  return f;
}

result<blocking_websocket::message> blocking_websocket::receive(deadline_at deadline) {
  message whole;
  for (;;) {
    auto f = next_frame(deadline);
    MUSTER_TRY(f);
    if (f->op == ws_op::close)
      return fail(errc::unavailable, "the remote server closed the connection");
    if (f->op == ws_op::ping) MUSTER_TRY(send(ws_op::pong, f->data, deadline));
    if (f->op == ws_op::ping || f->op == ws_op::pong) continue;
    if (f->op != ws_op::more) whole.op = f->op;
    if (whole.data.size() + f->data.size() > limits::websocket_message_bytes_max)
      return fail(errc::too_large, "a message from the remote server exceeds the size limit");
    whole.data += f->data;
    if (f->is_last) return whole;
  }
}

/// Sends one frame. RFC 6455 requires a client to mask its frames to protect proxies. TLS already
/// hides the data, so the mask is zero.
status blocking_websocket::send(ws_op op, std::string_view data, deadline_at deadline) {
  auto bytes = websocket::frame_of(op, data);
  if (is_client_) {
    bytes[1] = static_cast<char>(bytes[1] | 0x80);
    bytes.insert(bytes.size() - data.size(), 4, '\0');
  }
  return on_->write_all(bytes, deadline);
}

void blocking_websocket::abort() { on_->reset(); }

void blocking_websocket::close() {
  ignore_error(send(ws_op::close, "\x03\xe8",
                    std::chrono::steady_clock::now() + limits::websocket_goodbye_max),
               "the connection is closed in any case");
  on_->shutdown();
}

}  // namespace muster
