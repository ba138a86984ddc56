#pragma once
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

/// The time series of resource usage. Does no I/O.
namespace muster::usage {

/// The average usage of a member or an instance during one step. This layout is a stored format.
struct point {
  std::uint64_t subject = 0;  ///< `member_subject`, or the result of `instance_subject`
  std::uint64_t time_s = 0;   ///< the start of the step, in Unix time
  std::uint64_t cpu = 0;      ///< millionths of a CPU
  std::uint64_t memory = 0;   ///< bytes
  // Bytes per second.
  std::uint64_t disk_read = 0;
  std::uint64_t disk_written = 0;
  std::uint64_t network_received = 0;
  std::uint64_t network_sent = 0;
  bool operator==(const point&) const = default;
};

/// The measured fields of a point, with their names in the API.
inline constexpr std::pair<const char*, std::uint64_t point::*> measures[]{
    {"cpu", &point::cpu},
    {"memory", &point::memory},
    {"disk_read", &point::disk_read},
    {"disk_written", &point::disk_written},
    {"network_received", &point::network_received},
    {"network_sent", &point::network_sent}};

struct period {
  std::string_view name;
  std::uint64_t step_s;
  std::uint64_t length_s;
};
inline constexpr period hour{"hour", 30, 3'600};
inline constexpr period day{"day", 300, 86'400};
inline constexpr period week{"week", 1'800, 604'800};
/// Returns null for an unknown name.
const period* period_named(std::string_view name);

inline constexpr std::uint64_t member_subject = 0;
/// Uses the UUID, so that a history follows renames and moves, and is not inherited with a name.
std::uint64_t instance_subject(std::string_view uuid);

enum class combination : std::uint8_t { average, sum };
/// Returns one point for each subject and step that has points, ordered by time.
std::vector<point> combine(const std::vector<point>& points, std::uint64_t step_s, combination how);

/// The kernel's counters at one moment. In `totals`, all measures except the memory only grow, and
/// `cpu` is in microseconds.
struct counter_reading {
  std::uint64_t steady_ms = 0;
  point totals{};
};
/// Returns the usage between two readings. A counter that has decreased yields zero.
point rates_between(const counter_reading& before, const counter_reading& after);

}  // namespace muster::usage
