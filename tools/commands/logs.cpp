#include "schemas/application_replicas.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <algorithm>
#include <iostream>
#include <thread>

/// `muster logs`: prints what the programs in instances have written to their consoles.
namespace muster::tools {

namespace {

struct logs_options {
  std::string data_dir;
  std::string name;
  std::string project = "default";
  bool follows = false;
  bool has_timestamps = false;
};

/// Returns the requested name if an instance has it. Otherwise returns the instances of the
/// application whose profile has that name.
result<std::vector<std::string>> instances_named(const logs_options& with, const std::string& in) {
  const auto name = text_rules::percent_encode(with.name);
  const auto one = ask_member(with.data_dir, "GET", "/1.0/instances/" + name + in, "");
  if (one) return std::vector{with.name};
  if (!ask_member(with.data_dir, "GET", "/1.0/profiles/" + name + in, "")) return one.error();
  const auto text =
      ask_member_text(with.data_dir, "GET", "/1.0/instances" + in + "&recursion=1", "");
  const auto all = text ? json_object::parse(*text, text->size()) : text.error();
  MUSTER_TRY(all);
  std::vector<std::string> names;
  for (const auto& i : all->objects("metadata").value_or(std::vector<json_object>{}))
    if (const auto profiles = i.list("profiles").value_or(names);
        i.object("config").has(replica_of_key) &&
        std::count(profiles.begin(), profiles.end(), with.name) != 0)
      names.push_back(i.text("name"));
  return names;
}

/// Prints the logs of instances, and remembers how much of each log has been printed.
class log_printer {
public:
  explicit log_printer(const logs_options& with)
      : with_(with), in_project_("?project=" + text_rules::percent_encode(with.project)) {}

  /// Prints what the instance has written since the last call.
  status print_new(const std::string& name) {
    auto& read = positions_[name];
    for (bool has_more = !read.has_console_only; has_more;) {
      const auto text = ask_member_text(
          with_.data_dir, "GET",
          path_of(name, "/output") + "&after=" + std::to_string(read.last_number), "");
      const auto answer = text ? json_object::parse(*text, text->size()) : text.error();
      // Only a refusal says that the instance has no such log; a connection may fail for a moment.
      if (!answer && (read.last_number != 0 || answer.error().code != errc::refused))
        return answer.error();
      // Only application containers have structured logs; other instances have a console log.
      if (!answer) return print_console(name, read);
      const auto page = answer->object("metadata");
      for (const auto& record : page.objects("records").value_or(std::vector<json_object>{}))
        print_record(name, record, read);
      std::cout << std::flush;
      has_more = page.flag("more");
    }
    return read.has_console_only ? print_console(name, read) : ok();
  }

private:
  struct position {
    std::int64_t last_number = 0;
    bool has_console_only = false;
    std::string console;
  };

  [[nodiscard]] std::string path_of(const std::string& name, const char* part) const {
    return "/1.0/instances/" + text_rules::percent_encode(name) + part + in_project_;
  }

  void print_record(const std::string& name, const json_object& record, position& read) {
    const auto number = record.number("number");
    const auto missed = number - std::exchange(read.last_number, number) - 1;
    if (missed > 0) announce_gap(name, std::to_string(missed) + " lines are no longer stored");
    if (missed < 0) announce_gap(name, "the log has begun again, and lines may be missing");
    const auto kind = record.text("kind");
    if (kind == "gap")
      return announce_gap(
          name, "the program wrote faster than its log was read, and lines may be missing");
    print_text(name, with_.has_timestamps ? record.text("time") + " " : "",
               record.text("text") + (kind == "line" ? "\n" : ""));
  }

  /// Prints the new part of an instance's console log. That log drops its oldest text as it grows,
  /// so the new part is found by searching for the end of the previous text.
  status print_console(const std::string& name, position& read) {
    const auto now = ask_member_text(with_.data_dir, "GET", path_of(name, "/console"), "");
    MUSTER_TRY(now);
    if (with_.has_timestamps)
      return fail(
          errc::bad_request,
          "The log of \"" + name +
              "\" has no timestamps: only the logs of application containers have timestamps");
    read.has_console_only = true;
    const auto before = std::exchange(read.console, *now);
    const auto end = before.substr(before.size() - std::min<std::size_t>(before.size(), 1024));
    const auto at = now->starts_with(before) ? before.size() - end.size() : now->rfind(end);
    if (at == std::string::npos)
      announce_gap(name, "the log was rotated, and lines may be missing");
    print_text(name, "", at == std::string::npos ? *now : now->substr(at + end.size()));
    std::cout << std::flush;
    return ok();
  }

  static void announce_gap(const std::string& name, const std::string& what) {
    std::cout << std::flush;
    std::cerr << "Gap in the log of " << name << ": " << what << "\n";
  }

  /// Prints log text, with the instance name and time before each line where needed. Omits control
  /// characters, so that the text cannot send commands to the terminal.
  void print_text(const std::string& name, const std::string& time, const std::string& text) {
    if (text.empty()) return;
    if (!unfinished_of_.empty() && unfinished_of_ != name) std::cout << "\n";
    bool begins = unfinished_of_ != name;
    std::string shown;
    for (const char c : text) {
      if (std::exchange(begins, c == '\n'))
        shown += (name == with_.name ? "" : name + " | ") + time;
      if (c == '\n' || c == '\t' || static_cast<unsigned char>(c) >= ' ') shown += c;
    }
    std::cout << shown;
    unfinished_of_ = begins ? "" : name;
  }

  const logs_options& with_;
  std::string in_project_;
  std::map<std::string, position> positions_;
  std::string unfinished_of_;  ///< the instance whose last printed line has no line break yet
};

status show_logs(const logs_options& with) {
  const auto in = "?project=" + text_rules::percent_encode(with.project);
  for (log_printer printer(with);; std::this_thread::sleep_for(std::chrono::milliseconds(500))) {
    const auto names = instances_named(with, in);
    MUSTER_TRY(names);
    for (const auto& name : *names) {
      auto printed = printer.print_new(name);
      if (!printed && name == with.name) return printed;
      if (!printed && !with.follows) std::cerr << name << ": " << printed.error().detail << "\n";
    }
    if (!with.follows) return ok();
  }
}

}  // namespace

void add_logs(CLI::App& app, ended& how) {
  const auto with = std::make_shared<logs_options>();
  auto* to = app.add_subcommand(
      "logs", "Print the output of an instance, or of all replicas of an application");
  to->add_option("NAME", with->name, "Name of the instance, or of the application's profile")
      ->required();
  to->add_option("--project", with->project, "Project of the instance")->capture_default_str();
  to->add_flag("-f,--follow", with->follows, "Keep printing new output until Ctrl-C");
  to->add_flag("-t,--timestamps", with->has_timestamps, "Begin each line with its time");
  add_data_dir(to, with->data_dir);
  add_remote(to);
  to->callback([with, &how] { how = end_of(show_logs(*with)); });
}

}  // namespace muster::tools
