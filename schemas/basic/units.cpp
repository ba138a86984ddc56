#include "schemas/basic/units.hpp"

#include "schemas/basic/text_rules.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

namespace muster::units {

std::optional<std::uint64_t> number(std::string_view text, std::uint64_t most) {
  std::uint64_t n = 0;
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, n);
  if (text.empty() || read.ec != std::errc{} || read.ptr != end || n > most) return std::nullopt;
  return n;
}

std::optional<std::uint64_t> bytes(std::string_view text) {
  struct unit {
    std::string_view suffix;
    std::uint64_t factor;
  };
  constexpr std::uint64_t k = 1000;
  constexpr std::array<unit, 14> all{{{"B", 1},
                                      {"kB", k},
                                      {"KB", k},
                                      {"MB", k * k},
                                      {"GB", k * k * k},
                                      {"TB", k * k * k * k},
                                      {"PB", k * k * k * k * k},
                                      {"EB", k * k * k * k * k * k},
                                      {"KiB", 1ULL << 10},
                                      {"MiB", 1ULL << 20},
                                      {"GiB", 1ULL << 30},
                                      {"TiB", 1ULL << 40},
                                      {"PiB", 1ULL << 50},
                                      {"EiB", 1ULL << 60}}};
  const auto digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto n = number(text.substr(0, digits));
  const auto suffix = text.substr(digits);
  if (!n) return std::nullopt;
  if (suffix.empty()) return n;
  for (const auto& u : all)
    if (u.suffix == suffix)
      return *n > static_cast<std::uint64_t>(INT64_MAX) / u.factor ? std::nullopt
                                                                   : std::optional(*n * u.factor);
  return std::nullopt;
}

std::optional<std::uint64_t> bytes_or_percent(std::string_view text, std::uint64_t total) {
  if (!text.ends_with('%')) return bytes(text);
  const auto n = number(text.substr(0, text.size() - 1), 100);
  return n && *n != 0 ? std::optional(total / 100 * *n) : std::nullopt;
}

std::optional<std::set<std::uint64_t>> cpu_set(std::string_view text) {
  constexpr std::uint64_t last = 4095;
  if (text.find_first_of(",-") == std::string_view::npos) return std::nullopt;
  std::set<std::uint64_t> all;
  for (std::size_t at = 0; at <= text.size();) {
    const auto part = text.substr(at, text.find(',', at) - at);
    at += part.size() + 1;
    const auto dash = part.find('-');
    const auto from = number(part.substr(0, dash), last);
    const auto to = dash == std::string_view::npos ? from : number(part.substr(dash + 1), last);
    if (!from || !to || *from > *to) return std::nullopt;
    for (auto n = *from; n <= *to; ++n) all.insert(n);
  }
  return all;
}

std::optional<std::uint64_t> cpu_count(std::string_view text) {
  if (const auto set = cpu_set(text)) return set->size();
  if (text.find('=') == text.npos) return number(text);
  if (text.ends_with(',')) return std::nullopt;
  std::set<std::string_view> unused{"sockets=", "cores=", "threads="};
  std::uint64_t product = 1;
  while (!text.empty()) {
    const auto field = text.substr(0, text.find(','));
    const auto name = field.substr(0, field.find('=') + 1);
    product *= number(field.substr(name.size()), 4096).value_or(0);
    if (unused.erase(name) == 0 || product == 0) return std::nullopt;
    text.remove_prefix(std::min(field.size() + 1, text.size()));
  }
  return product;
}

std::optional<bool> flag(std::string_view text) {
  const auto word = text_rules::lower(text);
  if (word == "true" || word == "1" || word == "yes" || word == "on") return true;
  if (word == "false" || word == "0" || word == "no" || word == "off") return false;
  return std::nullopt;
}

std::vector<std::string> list(std::string_view text) {
  std::vector<std::string> all;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find(',', at), text.size());
    if (end > at) all.emplace_back(text.substr(at, end - at));
    at = end + 1;
  }
  return all;
}

std::vector<std::string> words(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  std::vector<std::string> all;
  for (const auto& one : list(text)) {
    const auto first = one.find_first_not_of(blanks);
    if (first == std::string::npos) continue;
    all.push_back(one.substr(first, one.find_last_not_of(blanks) - first + 1));
  }
  return all;
}

namespace {

constexpr std::string_view span_letters = "SMHdwmy";
constexpr std::uint64_t span_seconds[] = {1, 60, 3600, 86'400, 604'800, 2'592'000, 31'536'000};
constexpr std::size_t months = 5;
constexpr std::size_t years = 6;

/// How many of each unit.
std::optional<std::array<std::uint64_t, span_letters.size()>> read_span(std::string_view text) {
  std::array<std::uint64_t, span_letters.size()> all{};
  std::string seen;
  while (!text.empty()) {
    const auto end = std::min(text.find(' '), text.size());
    const auto part = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (part.size() < 2 || part.size() > 8) return std::nullopt;
    const auto unit = span_letters.find(part.back());
    const auto n = number(part.substr(0, part.size() - 1));
    if (unit == std::string_view::npos || !n || seen.find(part.back()) != std::string::npos)
      return std::nullopt;
    seen += part.back();
    all[unit] = *n;
  }
  return seen.empty() ? std::nullopt : std::optional(all);
}

}  // namespace

std::optional<std::uint64_t> span_ms(std::string_view text) {
  const auto all = read_span(text);
  if (!all) return std::nullopt;
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < all->size(); ++i) sum += (*all)[i] * span_seconds[i] * 1000;
  return sum;
}

std::optional<std::uint64_t> span_end_ms(std::string_view text, std::uint64_t from_ms) {
  using namespace std::chrono;
  const auto all = read_span(text);
  if (!all) return std::nullopt;
  const auto ahead = (*all)[months] + 12 * (*all)[years];
  const sys_time<milliseconds> from{milliseconds(from_ms)};
  const auto day = floor<days>(from);
  const year_month_day date{day};
  // As Go counts: a month after 31 October is 1 December.
  const auto first = date.year() / date.month() / 1 + std::chrono::months(static_cast<int>(ahead));
  const auto moved = sys_days{first} + (date.day() - 1d) + (from - day);
  auto end = static_cast<std::uint64_t>(moved.time_since_epoch().count());
  for (std::size_t i = 0; i < months; ++i) end += (*all)[i] * span_seconds[i] * 1000;
  return end;
}

bool is_true(std::string_view text) { return flag(text).value_or(false); }

}  // namespace muster::units
