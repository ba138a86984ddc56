#pragma once
#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>

/// When a member is dialled, so that many who begin at once do not keep each other from ending.
/// Pure but for the lock.
namespace muster::link {

/// What dials cost a member is the handshake: few have one at the same time. A place is free again
/// when its dial has ended, or after a second: who still waits then waits for the other side.
class dial_places {
public:
  using time = std::chrono::steady_clock::time_point;

  /// Until when there is a place; none: there is none now.
  std::optional<time> take(time now);
  /// `then` is called once, when a place is given back and it is first in the line.
  void wait(std::function<void()> then);
  void give_back(time until);

private:
  std::mutex lock_;
  std::array<time, 4> taken_until_{};
  std::deque<std::function<void()>> line_;
};

/// Dials of one member that have failed since the last session.
class dial_retries {
public:
  void succeeded() { *this = {}; }
  /// @param was_reached somebody was there, and the handshake took too long
  void failed(bool was_reached);
  /// From being reached to the session.
  [[nodiscard]] std::chrono::milliseconds patience() const;
  /// Until the next dial. Who is not reached costs little: it is looked for once a second.
  /// @param chance any number
  [[nodiscard]] std::chrono::milliseconds pause(std::uint64_t chance) const;

private:
  int failed_ = 0;
  int slow_ = 0;  ///< of them, those that reached somebody
};

}  // namespace muster::link
