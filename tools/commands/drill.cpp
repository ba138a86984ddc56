#include "schemas/json/json_writer.hpp"
#include "tools/client/progress.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/drills.hpp"

#include <csignal>
#include <iostream>

namespace muster::tools {

namespace {

constexpr const char* drills_route = "/1.0/cluster/drills";

volatile std::sig_atomic_t is_drill_interrupted = 0;

/// The first Ctrl-C cancels the drills, and the second ends the command.
void catch_first_interrupt() {
  struct sigaction action{};
  action.sa_handler = [](int) { is_drill_interrupted = 1; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  ::sigaction(SIGINT, &action, nullptr);
}

struct drill_options {
  std::string data_dir;
  string_map request;
  bool lists = false;
  bool as_json = false;
};

/// Returns the operation's metadata. The server enforces the deadlines of the drills.
result<json_object> await_drills(const drill_options& with) {
  if (const auto check = with.request.at("check"); !check.starts_with("http:"))
    MUSTER_TRY(parse_command_option("--check", check));
  auto operation =
      request_object(with.data_dir, "POST", drills_route, json_writer().value(with.request).take());
  const auto url = operation ? "/1.0/operations/" + operation->text("id") : "";
  catch_first_interrupt();
  for (progress_printer progress; operation && operation->number("status_code") < 200;) {
    progress.update(operation->object("metadata").text("progress"));
    operation = request_object(with.data_dir, "GET", url + "/wait?timeout=2");
    if (is_drill_interrupted != 0) {
      const auto cancelled = ask_member(with.data_dir, "DELETE", url, "");
      return cancelled ? fail(errc::refused, "The drills were cancelled") : cancelled.error();
    }
  }
  if (operation && operation->text("status") != "Success")
    return fail(errc::refused, "The drills were cancelled");
  return operation ? operation->object("metadata") : operation;
}

ended run_or_list_drills(const drill_options& with) {
  const auto results =
      with.lists ? request_object(with.data_dir, "GET", drills_route) : await_drills(with);
  MUSTER_TRY(results);
  const auto all = results->objects("drills").value_or(std::vector<json_object>{});
  std::cout << (with.as_json  ? results->json() + "\n"
                : all.empty() ? "No drill has run yet.\n"
                              : drill_table(*results));
  const auto has = [&](const char* outcome) {
    return std::ranges::any_of(all,
                               [&](const json_object& r) { return r.text("outcome") == outcome; });
  };
  return with.lists ? 0 : has("failed") ? 1 : has("skipped") ? 3 : 0;
}

}  // namespace

void add_drill(CLI::App& app, ended& how) {
  const auto with = std::make_shared<drill_options>();
  auto* to = app.add_subcommand("drill",
                                "Rehearse a failover or a restore with a temporary, isolated copy");
  to->footer("The exit code is 1 if a drill has failed, or else 3 if a drill was skipped.");
  to->add_option("INSTANCE", with->request["name"],
                 "Name of the instance. Without it, drill all protected instances");
  to->add_option("--project", with->request["project"], "Project of the instances");
  to->add_option("--vault", with->request["vault"],
                 "Boot the newest backup in this vault, not the replica");
  to->add_option("--check", with->request["check"],
                 "Check tcp:PORT or http:PORT/PATH, or run this command in the copy");
  to->add_flag("--list", with->lists, "Show the last results, and run no drill")
      ->excludes("INSTANCE", "--project", "--vault", "--check");
  add_format(to, with->as_json);
  add_data_dir(to, with->data_dir);
  add_remote(to);
  to->callback([with, &how] { how = run_or_list_drills(*with); });
}

}  // namespace muster::tools
