#include "tools/status/vault_screens.hpp"

#include "actors/node/join_token.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "tools/status/screen.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <set>

namespace muster::tools {

namespace {

std::string local_time(const json_object& of, const char* field) {
  const auto seconds =
      static_cast<std::time_t>(node::ms_of_rfc3339(of.text(field)).value_or(0) / 1000);
  std::tm at{};
  std::array<char, 32> text{};
  if (seconds == 0 || !::localtime_r(&seconds, &at)) return "never";
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &at)};
}

std::string problem_of(const json_object& one) {
  if (one.flag("unfinished"))
    return "its creation has not finished. If the creation was interrupted, run: muster vault "
           "run " +
           one.text("name");
  if (one.flag("resting"))
    return "paused after a recovery. Resume it with: muster vault run " + one.text("name");
  return one_line(one.text("error").empty() ? one.text("check_error") : one.text("error"));
}

}  // namespace

std::string vault_sentence(const json_object& vault) {
  return vault.text("name") + ": last backup " + local_time(vault, "saved_at") +
         ", last verified " + local_time(vault, "restorable_at");
}

std::string vault_screen(const json_object& vault) {
  auto text = vault_sentence(vault) + "\n";
  if (const auto trouble = problem_of(vault); !trouble.empty()) text += "  " + trouble + "\n";
  for (const auto& [key, value] : vault.map("config").value_or(string_map{}))
    text.append("  ").append(key).append("=").append(value).append("\n");
  std::vector<std::vector<std::string>> rows{
      {"NAME", "ON", "SAVED", "BY", "NEW", "VERIFIED", "PROBLEM"}};
  for (const auto& one : vault.objects("contents").value_or(std::vector<json_object>{}))
    rows.push_back({one_line(one.text("name")), one_line(one.text("location")),
                    local_time(one, "saved_at"), one_line(one.text("saved_by")),
                    std::to_string(one.number("bytes") >> 10) + "KiB",
                    local_time(one, "restorable_at"), problem_of(one)});
  if (rows.size() > 1) text += "\n" + table_of(rows);
  rows = {{"OUTSTANDING RESTORE", "ON", "BACKUP", "ERROR"}};
  for (const auto& one : vault.objects("restores").value_or(std::vector<json_object>{}))
    rows.push_back({one_line(one.text("name")), one_line(one.text("location")),
                    local_time(one, "saved_at"), one_line(one.text("error"))});
  return text + (rows.size() == 1 ? "" : "\n" + table_of(rows));
}

std::string vaults_screen(const std::vector<json_object>& all) {
  std::vector<std::vector<std::string>> rows{{"NAME", "TO", "SAVED", "VERIFIED", "PROBLEM"}};
  for (const auto& v : all)
    rows.push_back({v.text("name"), v.object("config").text("to"), local_time(v, "saved_at"),
                    local_time(v, "restorable_at"), problem_of(v)});
  return all.empty() ? "No vault exists. Create one with: muster vault create NAME --to LOCATION\n"
                     : table_of(rows);
}

std::vector<json_object> backups_named(std::vector<json_object> all, const std::string& name) {
  if (name.empty()) return all;
  const auto objects_of = [](const json_object& b) {
    auto objects = b.objects("volumes").value_or(std::vector<json_object>{});
    objects.push_back(b);
    return objects;
  };
  // Match backups by the object's stable id (origin), to include those under earlier names.
  std::set<std::string> origins;
  for (const auto& b : all)
    for (const auto& one : objects_of(b))
      for (const char* field : {"name", "current_name"})
        if (("/" + one.text(field)).ends_with("/" + name)) origins.insert(one.text("origin"));
  std::erase_if(all, [&](const json_object& b) {
    return std::ranges::none_of(objects_of(b),
                                [&](auto& one) { return origins.contains(one.text("origin")); });
  });
  return all;
}

std::string backups_screen(const std::vector<json_object>& all, const std::string& only) {
  std::vector<std::vector<std::string>> rows{{"NAME", "TIME", "WAS ON", "ID", "CLUSTER"}};
  for (const auto& b : backups_named(all, only))
    rows.push_back({one_line(b.text("name")), local_time(b, "created_at"),
                    one_line(b.text("location")), b.text("id").substr(0, 8),
                    b.flag("own_cluster") ? "this" : one_line(b.text("cluster").substr(0, 8))});
  if (std::all_of(all.begin(), all.end(), [](auto& b) { return b.flag("own_cluster", true); }))
    for (auto& row : rows) row.pop_back();
  std::sort(rows.begin() + 1, rows.end());
  return rows.size() == 1 ? "The vault has no such backups\n" : table_of(rows);
}

result<std::string> api_time_of(const std::string& text) {
  if (text.empty() || node::ms_of_rfc3339(text)) return text;
  if (text.ends_with('m'))
    return fail(errc::bad_request,
                "--at: m may be minutes or months. Use 30M for minutes, or 30d for days");
  auto span = text;
  std::replace(span.begin(), span.end(), 'h', 'H');
  std::replace(span.begin(), span.end(), 'D', 'd');
  if (const auto ago_ms = units::span_ms(span); ago_ms && *ago_ms < wall_ms())
    return node::rfc3339(wall_ms() - *ago_ms);
  for (const char* form : {"%F", "%F %R", "%F %T", "%FT%R", "%FT%T"}) {
    std::tm at{};
    at.tm_hour = 23;
    at.tm_min = at.tm_sec = 59;
    at.tm_isdst = -1;
    const char* rest = ::strptime(text.c_str(), form, &at);
    // mktime would turn February 30 into a day of March, so check that the day is unchanged.
    const auto day = at.tm_mday;
    if (const auto seconds = rest && *rest == '\0' ? std::mktime(&at) : -1;
        seconds > 0 && at.tm_mday == day)
      return node::rfc3339(static_cast<std::uint64_t>(seconds) * 1000 + 999);
  }
  return fail(
      errc::bad_request,
      "--at: \"" + text +
          "\" is not a valid time. Use 2026-03-01, \"2026-03-01 14:30\", or 3d for three days ago");
}

}  // namespace muster::tools
