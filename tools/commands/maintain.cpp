#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/maintenance.hpp"

#include <iostream>
#include <thread>

namespace muster::tools {

namespace {

constexpr const char* maintenance_route = "/1.0/cluster/maintenance";

struct maintain_options {
  std::string data_dir;
  std::string command;
  std::string reboot_command = "systemctl reboot";
  std::vector<std::string> members;
  int timeout_s = 1800;
  bool reboots = false;
  bool never_reboots = false;
  bool detaches = false;
  bool waits = false;
  bool as_json = false;
};

/// Prints each change until the plan stops running. The member that is asked restarts during its
/// own turn.
result<json_object> follow_plan(const maintain_options& with, json_object plan) {
  using std::chrono::steady_clock;
  const std::chrono::seconds silence_max(2 * plan.number("timeout") + 60);
  auto changed_at = steady_clock::now();
  for (std::string printed; plan.text("state") == "running";
       std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
    if (const auto line = plan_sentence(plan); std::exchange(printed, line) != line) {
      changed_at = steady_clock::now();
      (with.as_json ? std::cerr : std::cout) << line << "\n" << std::flush;
    }
    const auto next = request_object(with.data_dir, "GET", maintenance_route);
    if (next && next->text("id") != plan.text("id"))
      return fail(errc::changed, "Another maintenance plan has replaced this plan");
    if (next) plan = *next;
    if (steady_clock::now() - changed_at > silence_max)
      return fail(errc::timed_out, "This member reports no progress of the plan" +
                                       (next ? "" : ": " + next.error().detail) +
                                       ". On another member, run: muster maintain show");
  }
  return plan;
}

ended request_plan(const maintain_options& with, const char* method, const std::string& body,
                   bool waits) {
  auto plan = request_object(with.data_dir, method, maintenance_route, body);
  if (plan && waits) plan = follow_plan(with, *plan);
  MUSTER_TRY(plan);
  std::cout << (with.as_json ? plan->json() + "\n" : plan_screen(*plan));
  return waits && plan->text("state") != "completed" ? 1 : 0;
}

ended start_plan(const maintain_options& with) {
  const auto command = parse_command_option("--run", with.command);
  const auto reboot_command =
      command
          ? parse_command_option("--reboot-command", with.never_reboots ? "" : with.reboot_command)
          : command;
  MUSTER_TRY(reboot_command);
  json_writer w;
  w.begin_object()
      .field("command", *command)
      .field("reboot", with.reboots)
      .field("reboot_command", *reboot_command);
  w.field("members", with.members).field("timeout", with.timeout_s).end_object();
  return request_plan(with, "POST", w.take(), !with.detaches);
}

}  // namespace

void add_maintain(CLI::App& app, ended& how) {
  const auto with = std::make_shared<maintain_options>();
  auto* all =
      app.add_subcommand("maintain", "Evacuate, update, reboot and restore one member at a time")
          ->require_subcommand(0, 1);
  all->footer("The cluster carries out the plan, even if this command is interrupted.");
  const std::array of_new_plan{
      all->add_option("--run", with->command,
                      "Run this program and its arguments as root on each evacuated member"),
      all->add_flag("--reboot", with->reboots,
                    "Reboot each member, even if /run/reboot-required does not exist"),
      all->add_option("--reboot-command", with->reboot_command, "Reboot with this command")
          ->capture_default_str(),
      all->add_flag("--no-reboot", with->never_reboots, "Reboot no member")
          ->excludes("--reboot", "--reboot-command"),
      all->add_option("--members", with->members,
                      "Maintain only these members, separated by commas")
          ->delimiter(',')
          ->allow_extra_args(false),
      all->add_option("--timeout", with->timeout_s,
                      "Stop the plan if a step takes more seconds than this")
          ->capture_default_str(),
      all->add_flag("--detach", with->detaches, "Return as soon as the plan is stored")};
  const auto add_common = [&](CLI::App* to) {
    add_format(to, with->as_json);
    add_data_dir(to, with->data_dir);
    add_remote(to);
  };
  add_common(all);
  constexpr std::pair<const char*, const char*> actions[]{
      {"show", "Show the current or last plan"},
      {"pause", "Finish the current member, and begin no other member"},
      {"resume", "Continue a paused plan, or repeat the step that has failed"},
      {"cancel", "Begin no further step. The current member may stay evacuated"}};
  for (const auto& [name, about] : actions) {
    auto* to = all->add_subcommand(name, about);
    if (to->get_name() == "show" || to->get_name() == "resume")
      to->add_flag("--wait", with->waits, "Follow the plan, and exit with 1 unless it completes");
    add_common(to);
  }
  all->callback([all, with, of_new_plan, &how] {
    const auto action =
        all->get_subcommands().empty() ? "" : all->get_subcommands().front()->get_name();
    if (action.empty())
      how = start_plan(*with);
    else if (std::ranges::any_of(of_new_plan,
                                 [](const CLI::Option* one) { return one->count() != 0; }))
      how = fail(errc::bad_request, "The options of a new plan cannot be combined with " + action);
    else if (action == "show")
      how = request_plan(*with, "GET", "", with->waits);
    else
      how = request_plan(*with, "PATCH", json_writer().value(string_map{{"action", action}}).take(),
                         with->waits);
  });
}

}  // namespace muster::tools
