#include "storage/instances/schedule.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace muster::instances {

namespace {

struct field {
  int first;
  int last;
  std::string_view names;  ///< three letters each
};
constexpr std::array<field, 5> fields{{{0, 59, ""},
                                       {0, 23, ""},
                                       {1, 31, ""},
                                       {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                       {0, 6, "sunmontuewedthufrisat"}}};

constexpr std::pair<std::string_view, std::string_view> words[]{
    {"@hourly", "* * * *"},  {"@daily", "0 * * *"},   {"@midnight", "0 * * *"},
    {"@weekly", "0 * * 0"},  {"@monthly", "0 1 * *"}, {"@yearly", "0 1 1 *"},
    {"@annually", "0 1 1 *"}};

/// crontab(5) numbers Sunday both 0 and 7.
constexpr int second_sunday = 7;

constexpr std::string_view at_start = "@startup";

std::optional<int> number_in(std::string_view text, const field& f) {
  if (text.size() == 3 && !f.names.empty())
    for (std::size_t i = 0; i < f.names.size(); i += 3)
      if (text_rules::lower(text) == f.names.substr(i, 3)) return f.first + static_cast<int>(i / 3);
  const auto n = units::number(text, 100);
  if (!n) return std::nullopt;
  const auto value = static_cast<int>(*n);
  if (&f == &fields[4] && value == second_sunday) return value;
  return value < f.first || value > f.last ? std::nullopt : std::optional(value);
}

/// "*", "5", "1-5" or one of the first two with "/2"; none: it is no such.
std::optional<bool> takes(std::string_view part, const field& f, int value) {
  const auto slash = std::min(part.find('/'), part.size());
  const auto step =
      slash == part.size() ? 1 : units::number(part.substr(slash + 1), 60).value_or(0);
  const std::string range(part.substr(0, slash));
  const auto dash = std::min(range.find('-'), range.size());
  auto from = range == "*" ? std::optional(f.first) : number_in(range.substr(0, dash), f);
  auto to = range == "*" || (dash == range.size() && slash != part.size()) ? std::optional(f.last)
            : dash == range.size()                                         ? from
                                   : number_in(range.substr(dash + 1), f);
  if (step == 0 || !from || !to) return std::nullopt;
  const bool is_weekday = &f == &fields[4];
  if (is_weekday && *to < *from && *from == second_sunday) from = 0;  // 7-3
  if (is_weekday && *to < *from && *to == 0) to = second_sunday;      // fri-sun
  if (*to < *from) return std::nullopt;
  const auto has = [&](int n) {
    return n >= *from && n <= *to && (n - *from) % static_cast<int>(step) == 0;
  };
  return has(value) || (is_weekday && value == 0 && has(second_sunday));
}

std::optional<bool> list_takes(const std::string& list, const field& f, int value) {
  bool found = false;
  const auto all = units::list(list);
  for (const auto& part : all) {
    const auto taken = takes(part, f, value);
    if (!taken) return std::nullopt;
    found = found || *taken;
  }
  return all.empty() ? std::nullopt : std::optional(found);
}

std::vector<std::string> words_of(std::string_view text) {
  std::istringstream in{std::string(text)};
  return {std::istream_iterator<std::string>(in), std::istream_iterator<std::string>()};
}

std::optional<bool> line_takes(std::string_view line, const std::tm& at) {
  const auto all = words_of(line);
  if (all.size() != fields.size()) return std::nullopt;
  const std::array<int, 5> now{at.tm_min, at.tm_hour, at.tm_mday, at.tm_mon + 1, at.tm_wday};
  std::array<bool, 5> fits{};
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const auto taken = list_takes(all[i], fields[i], now[i]);
    if (!taken) return std::nullopt;
    fits[i] = *taken;
  }
  // Where both say something, one of the day of the month and of the week is enough.
  const bool is_day =
      all[2].starts_with('*') || all[4].starts_with('*') ? fits[2] && fits[4] : fits[2] || fits[4];
  return fits[0] && fits[1] && fits[3] && is_day;
}

/// Words with a comma between, and lines, which have commas of their own, with a blank behind it.
std::vector<std::string> parts_of(std::string_view schedule) {
  constexpr std::string_view between = ", ";
  std::vector<std::string> all;
  while ((schedule.remove_prefix(std::min(schedule.find_first_not_of(between), schedule.size())),
          !schedule.empty())) {
    const auto end = std::min(
        schedule.starts_with('@') ? schedule.find(',') : schedule.find(between), schedule.size());
    all.push_back(text_rules::lower(schedule.substr(0, end)));
    while (all.back().ends_with(' ')) all.back().pop_back();
    schedule.remove_prefix(end);
  }
  return all;
}

std::optional<bool> schedule_takes(std::string_view schedule, const std::tm& at,
                                   std::uint64_t spread) {
  bool found = false;
  for (const auto& one : parts_of(schedule)) {
    if (one == "@never" || one == at_start) continue;
    const auto* word = std::find_if(std::begin(words), std::end(words),
                                    [&](const auto& w) { return w.first == one; });
    const auto taken = line_takes(
        word == std::end(words) ? one
                                : std::to_string(spread % 60) + " " + std::string(word->second),
        at);
    if (!taken) return std::nullopt;
    found = found || *taken;
  }
  return found;
}

}  // namespace

bool is_schedule(std::string_view schedule) {
  return schedule.empty() || schedule_takes(schedule, {}, 0).has_value();
}

bool names_minute(std::string_view schedule, const std::tm& at, std::uint64_t spread) {
  return !schedule.empty() && schedule_takes(schedule, at, spread).value_or(false);
}

bool names_start(std::string_view schedule) {
  const auto all = parts_of(schedule);
  return std::find(all.begin(), all.end(), at_start) != all.end();
}

bool is_of_run_before(std::uint64_t made_ms, std::uint64_t began_ms, std::uint64_t now_ms) {
  constexpr std::uint64_t minute_ms = 60'000;
  return made_ms >= now_ms - now_ms % minute_ms && made_ms < began_ms;
}

}  // namespace muster::instances
