#include "storage/instances/snapshot_names.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <ctime>
#include <optional>
#include <utility>

namespace muster::instances {

namespace {

constexpr std::string_view number_mark = "%d";

/// Go's example time, part by part, and what strftime calls it. Longer ones first.
constexpr std::pair<std::string_view, const char*> parts[] = {
    {"January", "%B"}, {"Monday", "%A"}, {"MST", "%Z"}, {"PM", "%p"},  {"002", "%j"},
    {"03", "%I"},      {"2006", "%Y"},   {"Jan", "%b"}, {"Mon", "%a"}, {"01", "%m"},
    {"02", "%d"},      {"15", "%H"},     {"04", "%M"},  {"05", "%S"},  {"06", "%y"}};

std::string time_like(std::string_view layout, std::uint64_t now_ms) {
  std::string format;
  while (!layout.empty()) {
    const auto* at = std::find_if(std::begin(parts), std::end(parts),
                                  [&](const auto& p) { return layout.starts_with(p.first); });
    if (at != std::end(parts)) {
      format += at->second;
      layout.remove_prefix(at->first.size());
      continue;
    }
    format += layout.front() == '%' ? "%%" : std::string(1, layout.front());
    layout.remove_prefix(1);
  }
  const auto seconds = static_cast<std::time_t>(now_ms / 1000);
  std::tm now{};
  ::localtime_r(&seconds, &now);  // the time zone of `snapshots.schedule`
  char text[256];
  return std::string(text, std::strftime(text, sizeof text, format.c_str(), &now));
}

/// What stands between quotes, of either kind.
std::optional<std::string_view> unquoted(std::string_view text) {
  const bool is_quoted = text.size() > 2 && text.front() == text.back() &&
                         (text.front() == '"' || text.front() == '\'');
  return is_quoted ? std::optional(text.substr(1, text.size() - 2)) : std::nullopt;
}

std::string_view trimmed(std::string_view text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  return text;
}

/// What stands in braces.
result<std::string> value_of(std::string_view field, std::uint64_t now_ms) {
  const auto bar = std::min(field.find('|'), field.size());
  const auto filter = trimmed(field.substr(std::min(bar + 1, field.size())));
  const auto call = trimmed(field);
  if (call == "creation_date.Unix" || call == "creation_date.Unix()")
    return std::to_string(now_ms / 1000);
  if (constexpr std::string_view format = "creation_date.Format(";
      call.starts_with(format) && call.ends_with(')'))
    if (const auto layout = unquoted(call.substr(format.size(), call.size() - format.size() - 1)))
      return time_like(*layout, now_ms);
  if (trimmed(field.substr(0, bar)) == "creation_date") {
    if (bar == field.size()) return time_like("2006-01-02_15-04-05", now_ms);
    constexpr std::string_view as_date = "date:";
    if (filter.starts_with(as_date))
      if (const auto layout = unquoted(trimmed(filter.substr(as_date.size()))))
        return time_like(*layout, now_ms);
  }
  return fail(errc::bad_request, "Invalid snapshot pattern: \"{{" + std::string(field) +
                                     "}}\" is not known, only {{ creation_date }} and "
                                     "{{ creation_date|date:'2006-01-02' }} are");
}

result<std::string> filled(std::string_view pattern, std::uint64_t now_ms) {
  std::string text;
  for (;;) {
    const auto begin = std::min(pattern.find("{{"), pattern.size());
    text += pattern.substr(0, begin);
    if (begin == pattern.size()) return text;
    const auto end = pattern.find("}}", begin);
    if (end == std::string_view::npos)
      return fail(errc::bad_request, "Invalid snapshot pattern: \"}}\" is missing");
    auto value = value_of(pattern.substr(begin + 2, end - begin - 2), now_ms);
    if (!value) return value;
    text += *value;
    pattern.remove_prefix(end + 2);
  }
}

/// One more than the highest number between these two.
std::uint64_t next_number(const std::vector<std::string>& taken, std::string_view before,
                          std::string_view behind) {
  std::uint64_t next = 0;
  for (const std::string_view name : taken) {
    if (name.size() < before.size() + behind.size() || !name.starts_with(before) ||
        !name.ends_with(behind))
      continue;
    const auto n = units::number(
        name.substr(before.size(), name.size() - before.size() - behind.size()), 1ULL << 62);
    if (n) next = std::max(next, *n + 1);
  }
  return next;
}

}  // namespace

result<std::string> next_snapshot_name(const std::string& pattern,
                                       const std::vector<std::string>& taken,
                                       std::uint64_t now_ms) {
  auto name = filled(pattern.empty() ? "snap%d" : pattern, now_ms);
  if (!name) return name;
  const auto at = name->find(number_mark);
  if (at == std::string::npos) {
    if (std::find(taken.begin(), taken.end(), *name) == taken.end()) return name;
    return *name + "-" + std::to_string(next_number(taken, *name + "-", ""));
  }
  const auto before = name->substr(0, at);
  const auto behind = name->substr(at + number_mark.size());
  if (behind.find(number_mark) != std::string::npos)
    return fail(errc::bad_request, "Snapshot pattern may contain '%d' only once");
  return before + std::to_string(next_number(taken, before, behind)) + behind;
}

}  // namespace muster::instances
