#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/client/progress.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/screen.hpp"

#include <iostream>
#include <thread>

/// `muster app`: shows, undoes and restarts the rollouts of applications.
namespace muster::tools {

namespace {

struct app_options {
  std::string data_dir;
  std::string name;
  std::string project = "default";
  bool as_json = false;
  bool waits = false;
  unsigned timeout_s = 600;
  std::uint32_t revision = 0;
};

using table_rows = std::vector<std::vector<std::string>>;

std::string application_path(const app_options& with) {
  return "/1.0/applications" +
         (with.name.empty() ? "" : "/" + text_rules::percent_encode(with.name)) +
         "?recursion=1&project=" + text_rules::percent_encode(with.project);
}

std::vector<json_object> rows_in(const json_object& of, const char* field) {
  return of.objects(field).value_or(std::vector<json_object>{});
}

std::string number_in(const json_object& of, const char* field) {
  return of.number(field) == 0 ? "-" : std::to_string(of.number(field));
}

std::string serving_of(const json_object& application) {
  return std::to_string(application.number("serving")) + "/" +
         std::to_string(application.number("replicas"));
}

std::string joined_list(const json_object& of, const char* field) {
  std::string text;
  for (const auto& one : of.list(field).value_or(std::vector<std::string>{}))
    text += (text.empty() ? "" : ", ") + one;
  return text;
}

/// Fetches one application, or the list of all, and returns the whole response. The data is in its
/// field "metadata". Stores the raw JSON in `text`.
result<json_object> fetch_applications(const app_options& with, std::string& text) {
  auto answer = ask_member_text(with.data_dir, "GET", application_path(with), "");
  MUSTER_TRY(answer);
  text = *std::move(answer);
  return json_object::parse(text, text.size());
}

void print_application(const json_object& a) {
  const auto exclusive = a.text("exclusive_resource");
  std::cout << "Application: " << a.text("name") << "\nState: " << a.text("state")
            << "\nServing: " << serving_of(a) << "\nRevision: " << number_in(a, "revision")
            << " (last good: " << number_in(a, "last_good_revision")
            << ")\nStrategy: " << a.text("strategy")
            << (exclusive.empty() ? "" : ", with " + exclusive) << "\n";
  if (const auto message = a.text("message"); !message.empty()) std::cout << message << "\n";
  if (const auto paths = joined_list(a, "unmounted_volumes"); !paths.empty())
    std::cout << "Warning: data in " << paths
              << " is deleted with each replica. Attach a storage volume there to keep it.\n";
  table_rows rows{{"INSTANCE", "MEMBER", "REVISION", "SERVING"}};
  for (const auto& i : rows_in(a, "instances"))
    rows.push_back({i.text("name"), i.text("location"), number_in(i, "revision"),
                    i.flag("serving") ? "yes" : "no: " + i.text("reason")});
  if (rows.size() > 1) std::cout << "\n" << table_of(rows);
}

void print_applications(const json_object& answer) {
  table_rows rows{{"APPLICATION", "STATE", "SERVING", "REVISION", "STRATEGY"}};
  for (const auto& a : rows_in(answer, "metadata"))
    rows.push_back({a.text("name"), a.text("state"), serving_of(a), number_in(a, "revision"),
                    a.text("strategy")});
  std::cout << table_of(rows);
}

/// Prints the status of one application, or of all. With `--wait`, first waits for the rollout, and
/// fails unless the rollout completes.
status show_status(const app_options& with) {
  using clock = std::chrono::steady_clock;
  // How long to tolerate a degraded application. The leader retries a failed step after 10 s.
  constexpr std::chrono::seconds degraded_max{15};
  const auto deadline = clock::now() + std::chrono::seconds(with.timeout_s);
  progress_printer progress;
  for (auto well_at = clock::now();; std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
    std::string text;
    const auto answer = fetch_applications(with, text);
    const bool may_wait = with.waits && clock::now() < deadline;
    if (!answer && (!may_wait || clock::now() - well_at > degraded_max ||
                    answer.error().detail.find("not found") != std::string::npos))
      return answer.error();
    if (!answer) continue;  // the cluster may be electing a leader
    const auto application = with.name.empty() ? *answer : answer->object("metadata");
    const auto state = with.name.empty() ? "" : application.text("state");
    if (may_wait && state == "rolling-out")
      progress.update("Rolling out revision " + number_in(application, "revision") + ": " +
                      serving_of(application) + " replicas are serving");
    if (state != "degraded") well_at = clock::now();
    if (may_wait &&
        (state == "rolling-out" || (state == "degraded" && clock::now() - well_at < degraded_max)))
      continue;
    if (with.as_json)
      std::cout << json_at(text, "metadata").value_or("null") << "\n";
    else
      with.name.empty() ? print_applications(*answer) : print_application(application);
    if (!with.waits || state == "complete") return ok();
    const auto of = "The rollout of \"" + with.name + "\" ";
    if (state == "rolling-out")
      return fail(errc::timed_out, of + "has not ended within " + std::to_string(with.timeout_s) +
                                       " s. It continues");
    return fail(errc::refused, of + (state == "failed" ? "has failed" : "is " + state));
  }
}

status show_history(const app_options& with) {
  std::string text;
  const auto answer = fetch_applications(with, text);
  MUSTER_TRY(answer);
  if (with.as_json) {
    std::cout << json_at(text, "metadata.revisions").value_or("[]") << "\n";
    return ok();
  }
  table_rows rows{{"REVISION", "CREATED", "IMAGE", "OUTCOME", "CHANGES"}};
  for (const auto& r : rows_in(answer->object("metadata"), "revisions"))
    rows.push_back({number_in(r, "number"), r.text("created_at").substr(0, 19) + "Z",
                    r.text("image").substr(0, 12), r.text("outcome"), joined_list(r, "changes")});
  std::cout << table_of(rows);
  return ok();
}

status request_action(const app_options& with, const char* action) {
  std::string text;
  const auto before = fetch_applications(with, text);
  MUSTER_TRY(before);
  json_writer body;
  body.begin_object().field("action", action).field("revision", std::uint64_t{with.revision});
  const auto done =
      ask_member(with.data_dir, "POST", application_path(with), body.end_object().take());
  MUSTER_TRY(done);
  const auto image = json_at(*done, "image").value_or("");
  const auto revisions = rows_in(before->object("metadata"), "revisions");
  if (std::string_view(action) == "undo" && !revisions.empty() &&
      revisions.back().text("image_name") != image)
    std::cerr << "application.image is now " << image << "\n";
  if (with.waits) return show_status(with);
  if (json_at(*done, "paused") == "true")
    std::cerr << "The application is paused. No replica is replaced until you run: incus profile "
                 "unset "
              << with.name << " application.paused --project " << with.project << "\n";
  std::cout << "Follow the rollout with: muster app status " << with.name << " --wait\n";
  return ok();
}

status undo_rollout(const app_options& with) { return request_action(with, "undo"); }
status restart_replicas(const app_options& with) { return request_action(with, "restart"); }

}  // namespace

void add_app(CLI::App& app, ended& how) {
  const auto with = std::make_shared<app_options>();
  auto* all = app.add_subcommand("app", "Show, undo and restart the rollouts of applications");
  all->require_subcommand(1);
  const auto add_action = [&](const char* name, const char* about,
                              status (*act)(const app_options&)) {
    auto* to = all->add_subcommand(name, about);
    auto* named = to->add_option("APPLICATION", with->name, "Name of the application's profile");
    named->required(act != show_status);
    to->add_option("--project", with->project, "Project of the application")->capture_default_str();
    if (act != show_history) {
      auto* wait =
          to->add_flag("--wait", with->waits, "Wait for the rollout, and fail unless it succeeds");
      wait->needs(named);
      to->add_option("--timeout", with->timeout_s, "Stop waiting after this many seconds")
          ->capture_default_str()
          ->needs(wait);
    }
    if (act == show_status || act == show_history) add_format(to, with->as_json);
    add_remote(to);
    add_data_dir(to, with->data_dir);
    to->callback([with, act, &how] { how = end_of(act(*with)); });
    return to;
  };
  add_action("status", "Show the rollout and the replicas of an application, or list all",
             show_status);
  add_action("history", "List the revisions of an application", show_history);
  add_action("undo", "Return to the last revision that has served", undo_rollout)
      ->add_option("--to", with->revision, "Return to this revision instead")
      ->check(CLI::Range(1, 1'000'000'000));
  add_action("restart", "Replace all replicas, one at a time", restart_replicas);
}

}  // namespace muster::tools
