#pragma once
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace muster::storage {

/// A forward jump of the wall clock. The clock was `by_ms` behind while it showed times from
/// `from_ms` to `to_ms`.
struct clock_jump {
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;
  std::uint64_t by_ms = 0;
};

/// The current time for deciding whether objects have expired. If an object was created while the
/// wall clock was behind, its expiry is postponed by the amount that the clock was behind.
struct settled_time {
  std::uint64_t ms;
  std::vector<clock_jump> jumps;
  settled_time(std::uint64_t now_ms, std::vector<clock_jump> all = {})
      : ms(now_ms), jumps(std::move(all)) {}
  /// Returns whether an object that was created at `made_ms` has expired.
  /// @param end_ms the object's expiry time; 0 if it never expires
  [[nodiscard]] bool has_expired(std::uint64_t made_ms, std::uint64_t end_ms) const;
};

/// The clock that decides when expired objects may be deleted. It follows a large forward jump of
/// the wall clock only after the new time has been stable for a while, because after a boot the
/// wall clock may be far ahead until a time server answers.
class settled_clock {
public:
  /// Forward jumps of the wall clock up to this size are accepted at once.
  static constexpr std::uint64_t slack_ms = 600'000;
  /// A larger forward jump is accepted once the new time has been stable for this long.
  static constexpr std::uint64_t confirmation_ms = 600'000;
  /// Creates the clock.
  /// @param known_ms the approximate time at which the server last ran; 0 if unknown
  explicit settled_clock(std::uint64_t known_ms) : at_ms_(known_ms) {}
  std::uint64_t read(std::uint64_t wall_ms, std::uint64_t steady_ms);
  /// Returns the forward jumps that were accepted since this object was created.
  [[nodiscard]] const std::vector<clock_jump>& jumps() const { return jumps_; }

private:
  std::uint64_t at_ms_;
  std::uint64_t steady_ms_ = 0;
  /// The wall time minus the steady time, when the unconfirmed jump was first seen.
  std::uint64_t ahead_ms_ = 0;
  /// The steady time at which the unconfirmed jump was first seen; 0 if the wall clock is trusted.
  std::uint64_t jump_seen_at_ = 0;
  /// The wall time since which the clock has not jumped.
  std::uint64_t stable_since_ms_ = 0;
  std::vector<clock_jump> jumps_;
};

/// Returns the current time of this server's `settled_clock`, which ignores unconfirmed forward
/// jumps. The last value is stored in DIR/clock.
std::uint64_t settled_ms(const std::string& data_dir);
/// Returns the current time of this server's `settled_clock` with its latest jumps, including those
/// that earlier runs stored in DIR/clock-jumps.
settled_time settled_now(const std::string& data_dir);

}  // namespace muster::storage
