#pragma once
#include <cstdint>
#include <ctime>
#include <string_view>

namespace muster::instances {

/// Whether it says when: five fields as crontab(5) has them, or @hourly, @daily, @midnight,
/// @weekly, @monthly, @yearly, @annually, @startup and @never, or several of these, separated by
/// commas. Empty: never.
bool is_schedule(std::string_view schedule);
/// Whether it names this minute. @param spread a number of whoever asks: the minute of @hourly and
/// the like, so that not all come at once
bool names_minute(std::string_view schedule, const std::tm& at, std::uint64_t spread);
/// Whether it names each start of an instance.
bool names_start(std::string_view schedule);
/// Whether something was made in this minute by a server that has started again since: by its
/// schedule, for all that is known.
bool is_of_run_before(std::uint64_t made_ms, std::uint64_t began_ms, std::uint64_t now_ms);

}  // namespace muster::instances
