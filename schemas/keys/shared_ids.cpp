#include "schemas/keys/shared_ids.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <optional>
#include <sstream>

namespace muster::instances {

namespace {

constexpr std::size_t lines_max = 32;  // the kernel takes a page of them
constexpr std::uint64_t ids_max = 1ULL << 31;

struct span {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  [[nodiscard]] bool meets(const span& other) const {
    return first <= other.last && other.first <= last;
  }
};

/// "7" or "7-9".
std::optional<span> span_in(std::string_view text, std::uint64_t most) {
  const auto dash = text.find('-');
  const auto first = units::number(text.substr(0, dash), most);
  const auto last = dash == text.npos ? first : units::number(text.substr(dash + 1), most);
  return first && last && *first <= *last ? std::optional(span{*first, *last}) : std::nullopt;
}

std::optional<shared_ids> read_line(const std::string& line) {
  std::istringstream words(line);
  std::string of;
  std::string here;
  std::string inside;
  std::string more;
  if (!(words >> of >> here >> inside) || words >> more) return std::nullopt;
  const auto from = span_in(here, ids_max);
  const auto to = span_in(inside, ids_max);
  if ((of != "both" && of != "uid" && of != "gid") || !from || !to ||
      from->last - from->first != to->last - to->first)
    return std::nullopt;
  return shared_ids{of != "gid", of != "uid", static_cast<unsigned>(from->first),
                    static_cast<unsigned>(to->first),
                    static_cast<unsigned>(from->last - from->first + 1)};
}

span here_of(const shared_ids& s) { return {s.here, std::uint64_t{s.here} + s.count - 1}; }
span inside_of(const shared_ids& s) { return {s.inside, std::uint64_t{s.inside} + s.count - 1}; }

/// No id can be two.
bool collide(const shared_ids& a, const shared_ids& b) {
  return ((a.are_users && b.are_users) || (a.are_groups && b.are_groups)) &&
         (here_of(a).meets(here_of(b)) || inside_of(a).meets(inside_of(b)));
}

}  // namespace

result<std::vector<shared_ids>> read_shared_ids(std::string_view text) {
  std::vector<shared_ids> all;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    if (line.find_first_not_of(" \t\r") == line.npos) continue;
    const auto one = read_line(line);
    const bool is_free = one && std::none_of(all.begin(), all.end(), [&](const auto& other) {
                           return collide(*one, other);
                         });
    if (!is_free || all.size() == lines_max)
      return fail(errc::bad_request, "Invalid raw.idmap line: " + line.substr(0, 100));
    all.push_back(*one);
  }
  if (all.empty() && !text.empty()) return fail(errc::bad_request, "raw.idmap contains no mapping");
  return all;
}

std::string mount_map(const std::vector<shared_ids>& all, bool of_users, unsigned base,
                      unsigned count) {
  std::string map;
  const auto add = [&](std::uint64_t there, std::uint64_t shown, std::uint64_t ids) {
    map += std::to_string(there) + " " + std::to_string(shown) + " " + std::to_string(ids) + "\n";
  };
  std::vector<span> taken;
  for (const auto& s : all) {
    if (of_users ? !s.are_users : !s.are_groups) continue;
    add(s.here, std::uint64_t{base} + s.inside, s.count);
    taken.push_back(here_of(s));
    const auto shown = inside_of(s);
    taken.push_back({base + shown.first, base + shown.last});
  }
  std::sort(taken.begin(), taken.end(),
            [](const span& a, const span& b) { return a.first < b.first; });
  std::uint64_t next = base;
  const auto end = std::uint64_t{base} + count;
  for (const auto& t : taken) {
    if (next < std::min(t.first, end)) add(next, next, std::min(t.first, end) - next);
    next = std::max(next, t.last + 1);
  }
  if (next < end) add(next, next, end - next);
  return map;
}

bool lies_within(const shared_ids& ids, const std::string& ranges) {
  return std::ranges::any_of(units::words(ranges), [&](const std::string& text) {
    const auto range = span_in(text, ids_max);
    return range && range->first <= ids.here && here_of(ids).last <= range->last;
  });
}

}  // namespace muster::instances
