#pragma once
#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>

/// Paces connection attempts to members, so that many simultaneous attempts do not make each other
/// time out. Does no I/O.
namespace muster::link {

/// Limits the number of concurrent TLS handshakes, the costly part of connecting. Each connection
/// attempt takes a slot. The slot is freed when the attempt ends, or after a second at most,
/// because by then the attempt is only waiting for the peer.
class handshake_slots {
public:
  using time = std::chrono::steady_clock::time_point;

  /// Takes a slot and returns the time at which the slot expires. Returns nothing if no slot is
  /// free.
  std::optional<time> take(time now);
  /// Queues the callback `then`. Each release of a slot calls and removes the first queued
  /// callback.
  void wait(std::function<void()> then);
  void release(time until);

private:
  std::mutex lock_;
  std::array<time, 4> taken_until_{};
  std::deque<std::function<void()>> line_;
};

/// Counts the failed connection attempts to one member since the last session.
class dial_retries {
public:
  void succeeded() { *this = {}; }
  /// Records a failed attempt.
  /// @param was_reached the peer was reached, but the handshake timed out
  void failed(bool was_reached);
  /// Returns the timeout from reaching the peer to establishing the session.
  [[nodiscard]] std::chrono::milliseconds handshake_timeout() const;
  /// Returns the delay before the next attempt. An unreachable member is cheap to try, so it is
  /// retried at least once a second.
  /// @param random a random number for jitter
  [[nodiscard]] std::chrono::milliseconds retry_delay(std::uint64_t random) const;

private:
  int failed_ = 0;
  int slow_ = 0;  ///< failed attempts that reached the peer
};

}  // namespace muster::link
