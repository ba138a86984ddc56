#include "schemas/applications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <algorithm>
#include <iostream>
#include <thread>

/// `muster logs`: what programs have written to their consoles.
namespace muster::tools {

namespace {

struct logs_options {
  std::string data_dir;
  std::string name;
  std::string project = "default";
  bool follows = false;
};

/// The instance of that name, else the replicas of that profile.
result<std::vector<std::string>> instances_meant(const logs_options& with, const std::string& in) {
  const auto name = text_rules::percent_encode(with.name);
  const auto one = ask_member(with.data_dir, "GET", "/1.0/instances/" + name + in, "");
  if (one) return std::vector{with.name};
  if (!ask_member(with.data_dir, "GET", "/1.0/profiles/" + name + in, "")) return one.error();
  const auto text =
      ask_member_text(with.data_dir, "GET", "/1.0/instances" + in + "&recursion=1", "");
  const auto all = text ? json_object::parse(*text, text->size()) : text.error();
  if (!all) return all.error();
  std::vector<std::string> names;
  for (const auto& i : all->objects("metadata").value_or(std::vector<json_object>{}))
    if (const auto profiles = i.list("profiles").value_or(names);
        i.object("config").has(replica_of_key) &&
        std::count(profiles.begin(), profiles.end(), with.name) != 0)
      names.push_back(i.text("name"));
  return names;
}

/// The log loses its beginning when it grows.
std::string new_in_log(const std::string& now, const std::string& before) {
  if (now.starts_with(before)) return now.substr(before.size());
  const auto end = before.substr(before.size() - std::min<std::size_t>(before.size(), 1024));
  const auto at = now.rfind(end);
  return at == std::string::npos ? now : now.substr(at + end.size());
}

/// Nothing of it is an order to the terminal.
void print_log(const std::string& text, const std::string& prefix) {
  bool begins = true;
  for (const char c : text) {
    if (std::exchange(begins, c == '\n')) std::cout << prefix;
    if (c == '\n' || c == '\t' || static_cast<unsigned char>(c) >= ' ') std::cout << c;
  }
  std::cout << (begins || prefix.empty() ? "" : "\n") << std::flush;
}

status show_logs(const logs_options& with) {
  const auto in = "?project=" + text_rules::percent_encode(with.project);
  for (string_map seen;; std::this_thread::sleep_for(std::chrono::milliseconds(500))) {
    const auto names = instances_meant(with, in);
    if (!names) return names.error();
    for (const auto& name : *names) {
      const auto log =
          ask_member_text(with.data_dir, "GET", "/1.0/instances/" + name + "/console" + in, "");
      if (!log && name == with.name) return log.error();
      if (!log && !with.follows) std::cerr << name << ": " << log.error().detail << "\n";
      if (log)
        print_log(new_in_log(*log, std::exchange(seen[name], *log)),
                  name == with.name ? "" : name + " | ");
    }
    if (!with.follows) return ok();
  }
}

}  // namespace

void add_logs(CLI::App& app, ended& how) {
  const auto with = std::make_shared<logs_options>();
  auto* to = app.add_subcommand(
      "logs", "what an instance, or all replicas of an application, have printed");
  to->add_option("NAME", with->name, "of an instance or a profile")->required();
  to->add_option("--project", with->project)->capture_default_str();
  to->add_flag("-f,--follow", with->follows, "and what comes, until it is ended");
  add_data_dir(to, with->data_dir);
  to->callback([with, &how] { how = end_of(show_logs(*with)); });
}

}  // namespace muster::tools
