#include "tools/status/maintenance.hpp"

#include "schemas/applications.hpp"
#include "tools/status/screen.hpp"

namespace muster::tools {

namespace {

std::vector<std::string> texts_in(const json_object& plan, const char* field) {
  return plan.list(field).value_or(std::vector<std::string>{});
}

}  // namespace

std::string plan_sentence(const json_object& plan) {
  const auto done = texts_in(plan, "done").size();
  const auto current = plan.text("member");
  auto text = plan.text("state") + ", " + std::to_string(done) + " of " +
              std::to_string(done + texts_in(plan, "pending").size() + (current.empty() ? 0 : 1)) +
              " members done";
  if (!current.empty() && plan.text("state") != "failed")
    text += "; " + current + " is at the step " + plan.text("step");
  return one_line(text + (plan.text("message").empty() ? "" : ": " + plan.text("message")));
}

std::string plan_screen(const json_object& plan) {
  const auto current = one_line(plan.text("member"));
  const auto state = plan.text("state");
  const auto command = texts_in(plan, "command");
  auto text = "state    " + plan_sentence(plan) + "\ncommand  " +
              (command.empty() ? "-" : one_line(join_command(command))) + "\nreboot   " +
              (plan.flag("reboot")                        ? "always"
               : texts_in(plan, "reboot_command").empty() ? "never"
                                                          : "if the server asks for it") +
              "\n";
  if (state == "failed")
    text +=
        "next     remove the cause, then repeat the step: muster maintain resume. Or: muster "
        "maintain cancel\n";
  if (state == "paused")
    text += "next     no further member is evacuated until: muster maintain resume\n";
  if (state == "cancelled" && plan.flag("member_evacuated"))
    text +=
        "next     a running step is not interrupted. When it has ended: incus cluster restore " +
        current + "\n";
  std::vector<std::vector<std::string>> rows{{"MEMBER", "STEP"}};
  for (const auto& name : texts_in(plan, "done")) rows.push_back({one_line(name), "done"});
  if (!current.empty()) rows.push_back({current, plan.text("step")});
  for (const auto& name : texts_in(plan, "pending")) rows.push_back({one_line(name), "pending"});
  return text + "\n" + table_of(rows) +
         (plan.text("output").empty() ? "" : "\nOUTPUT\n" + plan.text("output"));
}

}  // namespace muster::tools
