#pragma once
#include "actors/link/websocket/websocket.hpp"

#include <atomic>
#include <chrono>
#include <memory>

namespace muster::workflows {

/// One output of a command on its way from a pipe or terminal to a WebSocket.
///
/// The stock client takes a lost connection for the end of the output, and trusts the operation's
/// result. So the operation must not succeed while output can still get lost in a member's buffers.
/// A ping behind the last byte shows when the client has everything. Other clients read only after
/// the operation has ended, so that ping is awaited only if an earlier ping was answered.
class exec_output {
public:
  /// Sets the socket's `on_pong`, so it must be created before the socket is handed to the event
  /// loop.
  static std::shared_ptr<exec_output> on(std::shared_ptr<websocket> socket);

  /// Returns whether the client must read before more output is taken.
  [[nodiscard]] bool is_blocked() const;
  /// Passes on what `fd` holds. Closes `fd` and sets it to -1 at its end, or if the client has
  /// gone, so that the writer gets SIGPIPE.
  void read_from(int& fd);
  void send(std::string_view bytes);
  /// Sends the last ping, whose answer calls `finish`; or calls `finish` if the output is short.
  /// A client closes at the end marker, and some relays would then drop its answer.
  void ask_for_confirmation();
  /// Sends the end marker, and closes the socket once the client has read everything. Idempotent.
  void finish();
  [[nodiscard]] bool is_on(const websocket& socket) const { return socket_.get() == &socket; }
  /// After `ask_for_confirmation`, returns whether the client may still confirm that it has all
  /// output.
  [[nodiscard]] bool awaits_confirmation() const;
  /// After `awaits_confirmation` has become false, returns how the output has ended.
  [[nodiscard]] stream_end end() const;

private:
  std::shared_ptr<websocket> socket_;
  std::string buffer_;
  std::size_t sent_bytes_ = 0;
  bool has_lost_bytes_ = false;
  bool was_queue_full_ = false;  ///< after the last send
  std::optional<std::chrono::steady_clock::time_point> first_ping_at_;
  std::atomic<bool> has_first_pong_{false};
  std::atomic<bool> has_sent_last_ping_{false};
  std::atomic<bool> has_last_pong_{false};
  std::atomic<bool> is_finished_{false};
};

}  // namespace muster::workflows
