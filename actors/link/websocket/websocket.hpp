#pragma once
#include "actors/link/stream_end.hpp"
#include "schemas/basic/result.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace muster::tls {
class stream;
}

namespace muster {

enum class ws_op : unsigned char { more = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };

/// The server's end of a WebSocket (RFC 6455). It has no thread: the HTTP server's event loop reads
/// it, and any thread may send. Callbacks run on the loop and must not block.
class websocket {
public:
  /// Creates the WebSocket on an established stream.
  /// @param want_write asks the event loop to call `write_more` when the socket is writable again
  websocket(std::shared_ptr<tls::stream> on, std::function<void()> want_write);

  ~websocket();
  /// Disconnects the peer if it reads nothing for a while, or is among the slowest when the total
  /// backlog is large. For streams without flow control, such as events. Call before the first
  /// message.
  void disconnect_if_slow() { keeps_up_ = true; }

  /// Callbacks for a received message and for the end of the connection. Set both before the socket
  /// is handed to the event loop.
  std::function<void(ws_op, std::string)> on_message;
  std::function<void()> on_close;
  /// If set, receives the payload of messages as it arrives, so that they may have any size.
  /// `on_message` then receives only the empty messages.
  std::function<void(std::string_view)> on_data;
  std::function<void(std::string_view)> on_pong;
  /// Is called when the event loop has written queued bytes.
  std::function<void()> on_written;

  /// Queues a message. Returns false if the socket is closed. A full queue also closes the socket.
  bool send(ws_op op, std::string_view data);
  /// Queues frames that are already encoded, so that one encoding serves many sockets.
  bool send_frames(std::string_view frames);
  static std::string frame_of(ws_op op, std::string_view data);
  /// Sends a close frame with a code of RFC 6455 §7.4, then closes the connection.
  void close(unsigned code = 1000, std::string_view why = {});
  /// Sends a close frame like `close`, but keeps the connection until the peer ends it, so that a
  /// slow peer receives every queued message.
  /// @param awaits_pong whether the peer must still answer a ping. The socket is then not
  /// half-closed, because a relaying member of level 11 or lower would close both directions.
  void close_after_delivery(bool awaits_pong = false);
  [[nodiscard]] bool is_open() const;
  /// Returns how the peer's input has ended; nothing while the connection lasts.
  [[nodiscard]] std::optional<stream_end> end() const;
  /// Returns whether the peer has announced its end. Call from `on_close`.
  [[nodiscard]] bool has_received_close() const { return has_received_close_; }
  /// See `tls::stream::require_close_notify`.
  void require_close_notify();
  /// Returns the number of queued bytes. Bulk senders wait while it is large.
  [[nodiscard]] std::size_t backlog_bytes() const;
  /// Pauses or resumes reading, for a consumer that is slower than the peer.
  void pause(bool on);
  [[nodiscard]] bool is_paused() const { return paused_ && !awaits_peer_; }

  // For the event loop only. `receive_bytes` and `write_more` return false when the connection has
  // ended.
  bool receive_bytes(std::string_view bytes);
  bool write_more();
  [[nodiscard]] bool wants_write() const;
  void on_end_of_input() { has_read_all_ = true; }
  void on_closed();
  /// Pings an idle peer. Returns false if the peer has not read a close frame in time.
  bool ping_if_idle(std::chrono::steady_clock::time_point now);

private:
  /// The frame that is being received.
  struct incoming_frame {
    ws_op op = ws_op::more;
    bool is_last = false;
    std::uint64_t size = 0;
    std::uint64_t received = 0;
    char mask[4]{};
  };

  [[nodiscard]] std::size_t header_bytes() const;
  bool begin_frame();
  void take_payload(std::string_view masked);
  bool end_frame();
  [[nodiscard]] stream_end end_of_input() const;
  bool handle_control_frame(ws_op op, std::string payload);
  bool fail_with(unsigned code);
  bool queue(std::string_view frames, std::string_view rest = {});
  bool send_encoded(std::string_view frames, std::string_view rest);
  void count_backlog();
  bool flush();

  std::shared_ptr<tls::stream> on_;
  std::function<void()> want_write_;
  mutable std::mutex lock_;
  std::string out_;
  std::size_t written_ = 0;  ///< bytes of `out_` already written
  /// When the last frame, including a close frame, was queued.
  std::chrono::steady_clock::time_point last_sent_;
  /// When the peer last accepted data, or the queue was last empty.
  std::chrono::steady_clock::time_point last_taken_;
  /// When the peer last sent data, or reading was last paused. For the event loop only.
  std::chrono::steady_clock::time_point last_received_;
  std::size_t counted_ = 0;  ///< this socket's share of the total backlog
  bool keeps_up_ = false;
  bool closing_ = false;
  std::optional<stream_end> ended_;
  bool has_sent_end_ = false;
  bool has_read_all_ = false;
  bool has_received_close_ = false;
  bool has_protocol_error_ = false;
  std::atomic<bool> awaits_peer_{false};  ///< set by `close_after_delivery`
  std::atomic<bool> paused_{false};
  std::string header_;  ///< the bytes of the next frame's header that have arrived so far
  std::optional<incoming_frame> frame_;
  std::string control_;  ///< the payload of the current control frame
  std::string message_;  ///< the payload of the current message, unless `on_data` has taken it
  bool is_message_empty_ = true;
  ws_op message_op_ = ws_op::more;
};

/// Returns the value of Sec-WebSocket-Accept for a key.
std::string websocket_accept(std::string_view key);
/// Generates a Sec-WebSocket-Key.
std::string websocket_key();

/// Either end of a WebSocket, with blocking calls. One thread reads, and any number may write.
class blocking_websocket {
public:
  /// Creates the WebSocket on an established stream.
  /// @param has_asked whether this is the client's end
  blocking_websocket(std::shared_ptr<tls::stream> on, bool has_asked)
      : on_(std::move(on)), is_client_(has_asked) {}
  struct message {
    ws_op op = ws_op::more;
    std::string data;
  };
  /// Returns the next text or binary message.
  /// @errors errc::unavailable: the peer has disconnected or sent a close frame; errc::timed_out
  result<message> receive(std::chrono::steady_clock::time_point deadline);
  status send(ws_op op, std::string_view data, std::chrono::steady_clock::time_point deadline);
  /// Sends a close frame, and wakes the threads that wait on this socket.
  void close();
  /// Makes the pending and all further calls fail. Any thread may call this.
  void abort();

private:
  struct frame;
  status fill(char* to, std::size_t size, std::chrono::steady_clock::time_point deadline);
  result<frame> next_frame(std::chrono::steady_clock::time_point deadline);

  std::shared_ptr<tls::stream> on_;
  const bool is_client_;
};

}  // namespace muster
