#include "tools/doctor/findings.hpp"

#include <algorithm>
#include <sstream>

/// Checks root's ranges in /etc/subuid and /etc/subgid.
namespace muster::doctor {

namespace {

constexpr std::uint64_t ids_of_a_container = 65536;
constexpr std::uint64_t lowest_proposed_id = 1'000'000;
constexpr std::uint64_t proposed_id_count = 1'000'000'000;

struct subordinate_range {
  std::string user;
  std::uint64_t base = 0;
  std::uint64_t count = 0;

  [[nodiscard]] bool is_of_root() const { return user == "root" || user == "0"; }
  [[nodiscard]] bool overlaps(const subordinate_range& other) const {
    return base < other.base + other.count && other.base < base + count;
  }
  [[nodiscard]] std::string line() const {
    return "root:" + std::to_string(base) + ":" + std::to_string(count);
  }
};
using subordinate_ranges = std::vector<subordinate_range>;

subordinate_ranges parse_ranges(const std::string& text) {
  subordinate_ranges all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    subordinate_range range;
    char colon = 0;
    if (std::getline(fields, range.user, ':') >> range.base >> colon >> range.count)
      all.push_back(range);
  }
  return all;
}

/// Returns the first range of root that is large enough for a container.
std::optional<subordinate_range> range_of_root(const subordinate_ranges& all) {
  const auto found = std::ranges::find_if(all, [](const subordinate_range& range) {
    return range.is_of_root() && range.count >= ids_of_a_container;
  });
  return found == all.end() ? std::nullopt : std::optional(*found);
}

/// Returns why containers must not use the id range, or an empty string if they may. An overlap
/// with LXD is allowed, because LXD registers root's range a second time under its own name.
std::string why_unsafe(const subordinate_range& range, const subordinate_ranges& all) {
  if (range.base < ids_of_a_container) return "it includes the ids of this host's own users";
  for (const auto& other : all)
    if (!other.is_of_root() && !other.user.ends_with("lxd") && range.overlaps(other))
      return "it overlaps the range of the user " + other.user;
  return {};
}

/// Returns the largest id range that no other user has, with at most `proposed_id_count` ids.
subordinate_range free_range(subordinate_ranges all) {
  std::erase_if(all, [](const subordinate_range& range) { return range.is_of_root(); });
  all.push_back({"", UINT32_MAX, 1});
  std::ranges::sort(all, {}, &subordinate_range::base);
  subordinate_range best;
  auto next = lowest_proposed_id;
  for (const auto& taken : all) {
    const auto end = std::min<std::uint64_t>(taken.base, UINT32_MAX);
    const auto count = std::min(end - std::min(end, next), proposed_id_count);
    if (count > best.count) best = {"root", next, count};
    next = std::max(next, taken.base + taken.count);
  }
  return best;
}

/// Returns the shell command that makes `range` root's first usable range in the file, or an empty
/// string if it already is.
std::string grant_command(const subordinate_range& range, const std::string& file,
                          const std::string& text) {
  const auto present = range_of_root(parse_ranges(text));
  if (present && present->line() == range.line()) return {};
  if (present) return "sed -i '1i " + range.line() + "' " + file;
  const bool ends_with_newline = text.empty() || text.ends_with('\n');
  return (ends_with_newline ? "" : "echo >> " + file + " && ") + "echo " + range.line() + " >> " +
         file;
}

}  // namespace

finding evaluate_subordinate_ids(const id_facts& ids) {
  const char* check = "subordinate-ids";
  for (const auto* file : {&ids.subuid, &ids.subgid})
    if (!*file) return {level::unchecked, check, file->error().detail, rerun_as_root};
  auto all = parse_ranges(*ids.subuid);
  std::ranges::copy(parse_ranges(*ids.subgid), std::back_inserter(all));
  const auto present = range_of_root(all);
  const auto danger = present ? why_unsafe(*present, all) : std::string{};
  if (ids.granted != 0 && danger.empty())
    return {level::ok, check, "root has " + std::to_string(ids.granted) + " user and group ids"};
  const auto range = present && danger.empty() ? *present : free_range(all);
  auto fix = grant_command(range, "/etc/subuid", *ids.subuid);
  if (const auto groups = grant_command(range, "/etc/subgid", *ids.subgid); !groups.empty())
    fix += (fix.empty() ? "" : " && ") + groups;
  if (range.count < ids_of_a_container) fix = "editor /etc/subuid /etc/subgid  # no range is free";
  if (ids.granted != 0)
    return {level::warning, check, "containers are not isolated by root's range: " + danger,
            fix + "  # then restart musterd and the containers"};
  return {level::error, check,
          "root needs the same range of at least 65536 ids in /etc/subuid and /etc/subgid, else "
          "unprivileged containers cannot start",
          fix};
}

}  // namespace muster::doctor
