#include "actors/events/narration.hpp"
#include "tools/cli/event_reader.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <deque>
#include <iostream>

namespace muster::tools {

namespace {

struct history_options {
  std::string data_dir;
  std::string object;
  std::string project;
  std::string user;
  std::size_t last = 0;  ///< how many of the newest events to show; 0: all
  bool only_warnings = false;
  bool as_json = false;
};

event event_in(const json_object& json) {
  const auto metadata = json.object("metadata");
  const auto who = metadata.object("requestor");
  event e;
  e.action = metadata.text("action");
  e.source = metadata.text("source");
  e.project = json.text("project");
  e.context = metadata.map("context").value_or(string_map{});
  e.who = {who.text("username"), who.text("protocol"), who.text("address")};
  e.who.name = who.text("name");
  return e;
}

/// Formats an event as one line of the history. Returns an empty string if the options exclude it.
std::string timeline_line(const history_options& with, const json_object& json) {
  const auto e = event_in(json);
  if (!with.object.empty() && !events::concerns(e, with.object)) return {};
  if (!with.user.empty() && with.user != e.who.username && with.user != e.who.name) return {};
  if (!with.project.empty() && e.project != with.project) return {};
  const auto line = events::narrate(e, json.text("location"));
  if (with.only_warnings && line.level < log_level::warning) return {};
  constexpr std::size_t without_fraction = 19;
  std::string level(log_levels[static_cast<std::size_t>(line.level)]);
  level.resize(std::string_view("warning").size(), ' ');
  return json.text("timestamp").substr(0, without_fraction) + "Z " + level + " " + line.text;
}

/// Prints the stored lifecycle events. The member sends an event of type "mark" after the last one.
status show_history(const history_options& with) {
  const auto stream = dial_member(with.data_dir, tls::clock::now() + answer_within);
  MUSTER_TRY(stream);
  event_reader from(*stream);
  MUSTER_TRY(from.begin("/1.0/events?all-projects=true&type=lifecycle&since=0&partial=true"));
  std::deque<std::string> lines;
  for (;;) {
    const auto text = from.next();
    const auto json = text ? json_object::parse(*text) : text.error();
    if (!json) return fail(json.error().code, "Failed to read the history: " + json.error().detail);
    if (json->text("type") == "mark") break;
    if (const auto line = timeline_line(with, *json); !line.empty())
      lines.push_back(with.as_json ? *text : line);
    if (with.last != 0 && lines.size() > with.last) lines.pop_front();
  }
  if (with.as_json) {
    std::cout << "[";
    for (const auto& line : lines) std::cout << (&line == &lines.front() ? "" : ",") << line;
    std::cout << "]\n";
    return ok();
  }
  for (const auto& line : lines) std::cout << line << "\n";
  if (lines.empty()) std::cerr << "The history has no such events\n";
  return ok();
}

}  // namespace

void add_history(CLI::App& app, ended& how) {
  const auto with = std::make_shared<history_options>();
  auto* to =
      app.add_subcommand("history", "Show what happened in the cluster, and who asked for it");
  add_data_dir(to, with->data_dir);
  to->add_option("object", with->object,
                 "Show only the instance, member or other object of this name");
  to->add_option("--project", with->project, "Show only events of this project");
  to->add_option("--user", with->user, "Show only the requests of this OIDC user or certificate");
  to->add_option("-n,--last", with->last, "Show only this many of the newest events");
  to->add_flag("--warnings", with->only_warnings, "Show only warnings and errors");
  add_format(to, with->as_json);
  add_remote(to);
  to->callback([with, &how] { how = end_of(show_history(*with)); });
}

}  // namespace muster::tools
