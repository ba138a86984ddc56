#pragma once
#include "actors/link/tls/tls_stream.hpp"
#include "actors/link/websocket/websocket.hpp"
#include "schemas/json/json_reader.hpp"
#include "tools/own_member.hpp"

namespace muster::tools {

/// The client side of a receive-only WebSocket.
class event_reader {
public:
  explicit event_reader(std::shared_ptr<tls::stream> on) : on_(std::move(on)) {}

  /// Performs the WebSocket handshake for the URL path `target`.
  /// @errors errc::refused with the response's text, if the status is not 101
  status begin(const std::string& target) {
    auto hello = "GET " + target +
                 " HTTP/1.1\r\nHost: muster\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                 "Sec-WebSocket-Key: bXVzdGVyIGV2ZW50cyEhIQ==\r\n"
                 "Sec-WebSocket-Version: 13\r\n";
    for (const auto& [name, value] : credential_headers())
      hello.append(name).append(": ").append(value).append("\r\n");
    hello += "\r\n";
    const auto until = tls::clock::now() + answer_time_max;
    MUSTER_TRY(on_->write_all(hello, until));
    std::size_t end = std::string::npos;
    while ((end = in_.find("\r\n\r\n")) == std::string::npos) MUSTER_TRY(read_more(until));
    const auto head = in_.substr(0, end);
    in_.erase(0, end + 4);
    if (head.starts_with("HTTP/1.1 101")) return ok();
    while (read_more(tls::clock::now() + std::chrono::seconds(1))) {
    }
    return fail(errc::refused, json_at(in_, "error").value_or(head));
  }

  /// Returns the next text message.
  /// @errors errc::unavailable: the connection has ended
  result<std::string> next() {
    for (;;) {
      MUSTER_TRY(need(2));
      const auto op = static_cast<ws_op>(in_[0] & 15);
      std::size_t size = in_[1] & 127;
      const std::size_t more = size == 126 ? 2 : size == 127 ? 8 : 0;
      MUSTER_TRY(need(2 + more));
      if (more != 0) size = 0;
      for (std::size_t i = 0; i < more; ++i)
        size = size << 8 | static_cast<unsigned char>(in_[2 + i]);
      MUSTER_TRY(need(2 + more + size));
      auto text = in_.substr(2 + more, size);
      in_.erase(0, 2 + more + size);
      if (op == ws_op::text) return text;
      if (op == ws_op::close) return fail(errc::unavailable, "the member closed the event stream");
    }
  }

private:
  static constexpr auto answer_time_max = std::chrono::seconds(15);
  /// The read timeout. Members send pings more often than this.
  static constexpr auto silence_max = std::chrono::seconds(60);

  status read_more(tls::clock::time_point until) {
    char part[65536];
    const auto got = on_->read(part, sizeof part, until);
    MUSTER_TRY(got);
    if (*got == 0) return fail(errc::unavailable, "the connection to the member was lost");
    in_.append(part, *got);
    return ok();
  }
  status need(std::size_t bytes) {
    while (in_.size() < bytes) MUSTER_TRY(read_more(tls::clock::now() + silence_max));
    return ok();
  }

  std::shared_ptr<tls::stream> on_;
  std::string in_;
};

}  // namespace muster::tools
