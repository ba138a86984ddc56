#include "tools/doctor/findings.hpp"

#include <algorithm>
#include <array>

namespace muster::doctor {

const char* name_of(level of) {
  constexpr std::array names{"ok", "note", "unchecked", "warning", "error"};
  return names.at(static_cast<std::size_t>(of));
}

int exit_code(const findings& all) {
  const auto has = [&](level severity) {
    return std::ranges::find(all, severity, &finding::severity) != all.end();
  };
  if (has(level::error)) return 2;
  return has(level::warning) ? 1 : 0;
}

std::string version_in(const std::string& output) {
  const auto line = " " + output.substr(0, output.find('\n'));
  for (std::size_t at = 1; at < line.size(); ++at) {
    const bool follows_separator =
        std::string_view(" v-\"").find(line[at - 1]) != std::string_view::npos;
    const auto word = line.substr(at, line.find_first_not_of("0123456789.", at) - at);
    constexpr std::size_t digits_of_a_date = 8;
    if (follows_separator && !word.starts_with('.') &&
        (word.find('.') != std::string::npos || word.size() == digits_of_a_date))
      return word;
  }
  return {};
}

}  // namespace muster::doctor
