#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <iostream>

namespace muster::tools {

namespace {

struct notify_options {
  std::string data_dir;
  std::string target;
};

/// Prints the notifications that wait for a target, and returns whether an error holds them back.
bool print_backlog(const std::string& name, const json_object& backlog) {
  const auto count = backlog.number("count");
  if (count == 0) return false;
  const auto why = backlog.text("last_error");
  std::cout << name << ": " << count << (count == 1 ? " notification is" : " notifications are")
            << " not delivered yet, the oldest for " << backlog.number("oldest_seconds") << " s"
            << (why.empty() ? "" : ". Last error: " + why) << "\n";
  return !why.empty();
}

ended send_test_message(const notify_options& with) {
  const auto text = ask_member_text(with.data_dir, "POST", "/1.0/notifications/test",
                                    json_writer().value(string_map{{"name", with.target}}).take(),
                                    std::chrono::seconds(90));
  const auto answer = text ? json_object::parse(*text) : text.error();
  MUSTER_TRY(answer);
  int exit_code = 0;
  for (const auto& one :
       answer->object("metadata").objects("targets").value_or(std::vector<json_object>{})) {
    const auto name = one.text("name");
    if (const auto why = one.text("error"); !why.empty()) {
      std::cout << name << ": failed: " << why << "\n";
      exit_code = 1;
    } else {
      std::cout << name << ": sent"
                << (one.flag("notifies")
                        ? ""
                        : "; to receive notifications, add \"warning\" to logging." + name +
                              ".types")
                << "\n";
    }
    if (print_backlog(name, one.object("backlog"))) exit_code = 1;
  }
  return exit_code;
}

}  // namespace

void add_notify(CLI::App& app, ended& how) {
  const auto with = std::make_shared<notify_options>();
  auto* test = app.add_subcommand("notify", "Test the delivery of notifications")
                   ->require_subcommand(1)
                   ->add_subcommand("test", "Send a sample message from this member");
  test->add_option("NAME", with->target,
                   "Name of the logging target. Without it, test all targets");
  add_data_dir(test, with->data_dir);
  add_remote(test);
  test->callback([with, &how] { how = send_test_message(*with); });
}

}  // namespace muster::tools
