#pragma once
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace muster::storage {

/// The wall clock was `by_ms` behind between its own readings `from_ms` and `to_ms`.
struct clock_jump {
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;
  std::uint64_t by_ms = 0;
};

/// The time used to decide expiry. Objects created while the clock was behind expire that much
/// later.
struct settled_time {
  std::uint64_t ms;
  std::vector<clock_jump> jumps;
  settled_time(std::uint64_t now_ms, std::vector<clock_jump> all = {})
      : ms(now_ms), jumps(std::move(all)) {}
  /// Returns whether an object has expired.
  /// @param end_ms 0: it never expires
  [[nodiscard]] bool has_expired(std::uint64_t made_ms, std::uint64_t end_ms) const;
};

/// The clock that decides when expired objects may be deleted. It follows the wall clock only after
/// that has been stable for a while: after a boot it may be far ahead until a time server answers.
class settled_clock {
public:
  /// smaller forward jumps are accepted at once
  static constexpr std::uint64_t slack_ms = 600'000;
  static constexpr std::uint64_t doubt_ms = 600'000;  ///< larger jumps are accepted after this time
  /// @param known_ms the approximate time at the end of the last run; 0: unknown
  explicit settled_clock(std::uint64_t known_ms) : at_ms_(known_ms) {}
  std::uint64_t read(std::uint64_t wall_ms, std::uint64_t steady_ms);
  /// Returns the jumps since this object was created.
  [[nodiscard]] const std::vector<clock_jump>& jumps() const { return jumps_; }

private:
  std::uint64_t at_ms_;
  std::uint64_t steady_ms_ = 0;
  std::uint64_t ahead_ms_ = 0;         ///< the doubted time minus the steady time of that reading
  std::uint64_t doubted_at_ = 0;       ///< start of the doubt; 0: the wall clock is trusted
  std::uint64_t went_on_from_ms_ = 0;  ///< start of the period without a jump
  std::vector<clock_jump> jumps_;
};

/// Returns this server's settled time. The last value is stored in DIR/clock.
std::uint64_t settled_ms(const std::string& data_dir);
/// Returns the settled time with the latest jumps, including earlier runs' from DIR/clock-jumps.
settled_time settled_now(const std::string& data_dir);

}  // namespace muster::storage
