#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/client/progress.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/replicas.hpp"
#include "tools/status/screen.hpp"

#include <iostream>
#include <set>
#include <thread>

namespace muster::tools {

namespace {

struct protect_options {
  std::string data_dir;
  std::string name;
  std::string project;
  unsigned replicas = 0;
  int timeout_s = 3600;
  bool is_all = false;
  bool is_dry_run = false;
};

std::string instance_query(const std::string& in, const std::string& name) {
  return "?project=" + text_rules::percent_encode(in) + "&name=" + text_rules::percent_encode(name);
}

std::string instance_label(const json_object& one) {
  return one_line(one.text("project") + "/" + one.text("name"));
}

std::vector<json_object> instances_in(const json_object& response) {
  return response.objects("instances").value_or(std::vector<json_object>{});
}

std::string assignments_of(const json_object& change) {
  std::string text;
  for (const auto& [key, value] : change.map("config").value_or(string_map{}))
    text += (text.empty() ? "" : " ") + key + "=" + value;
  return text;
}

void print_protection_plan(const protect_options& with, const json_object& plan) {
  std::vector<std::vector<std::string>> rows{{"INSTANCE", "DISK SPACE", "CHANGE"}};
  std::int64_t total_mib = 0;
  for (const auto& one : instances_in(plan)) {
    auto change = assignments_of(one);
    if (const auto why = one.text("exemption") + one.text("obstacle"); change.empty())
      change = why.empty() ? "none needed" : "not protected: " + why;
    std::string space = "-";
    if (one.number("new_replicas") != 0) {
      const auto size = request_object(
          with.data_dir, "GET",
          "/internal/failover/size" + instance_query(one.text("project"), one.text("name")), "",
          std::chrono::minutes(10));
      const auto mib = size ? ((size->number("bytes") * one.number("new_replicas")) >> 20) + 1 : 0;
      total_mib += mib;
      space = size ? std::to_string(mib) + " MiB" : "unknown";
      if (!size) change += " (not measured: " + size.error().detail + ")";
    }
    rows.push_back({instance_label(one), space, one_line(change)});
  }
  std::cout << table_of(rows) << "New replicas take about " << total_mib
            << " MiB on other members, plus the base images.\n";
  if (const auto keys = assignments_of(plan); !keys.empty())
    std::cout << "The cluster gets " << keys
              << ": after that many seconds without a quorum, a member has stopped its protected "
                 "instances.\nTo fence a server on which muster itself hangs, also set "
                 "cluster.healing_watchdog.\n";
  std::cout.flush();
}

status patch_config(const protect_options& with, const std::string& target,
                    const json_object& change) {
  if (assignments_of(change).empty()) return ok();
  const auto done = ask_member(
      with.data_dir, "PATCH", target,
      json_writer().begin_object().field("config", *change.map("config")).end_object().take());
  return done ? ok() : done.error();
}

/// Prints the verdicts once all are "yes", or at the timeout. A stopped instance needs no verdict.
status await_verdicts(const protect_options& with, const std::set<std::string>& labels) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(with.timeout_s);
  for (progress_printer progress;; std::this_thread::sleep_for(std::chrono::seconds(1))) {
    const auto answer = request_object(with.data_dir, "GET", "/internal/failover/replicas");
    MUSTER_TRY(answer);
    auto verdicts = instances_in(*answer);
    std::erase_if(verdicts,
                  [&](const json_object& v) { return !labels.contains(instance_label(v)); });
    const auto waiting = std::ranges::find_if(
        verdicts, [](const json_object& v) { return v.flag("protected") && !v.flag("possible"); });
    if (waiting == verdicts.end() || std::chrono::steady_clock::now() > deadline) {
      std::cout << "\n" << verdict_table(verdicts);
      return waiting == verdicts.end() ? ok()
                                       : fail(errc::timed_out,
                                              "Not all instances can fail over yet. The keys stay "
                                              "set; see: muster replica list");
    }
    progress.update(instance_label(*waiting) + ": " + one_line(waiting->text("why")));
  }
}

status protect(const protect_options& with) {
  if (!with.is_all && with.name.empty() && with.project.empty())
    return fail(errc::bad_request, "Name an instance, or use --project or --all");
  const auto plan =
      request_object(with.data_dir, "GET",
                     "/internal/failover/protection" + instance_query(with.project, with.name) +
                         "&replicas=" + std::to_string(with.replicas));
  MUSTER_TRY(plan);
  if (instances_in(*plan).empty())
    return fail(errc::not_found, "There are no instances to protect");
  print_protection_plan(with, *plan);
  std::set<std::string> labels;
  std::string failures;
  for (const auto& one : instances_in(*plan)) {
    if (with.name.empty() && !one.text("exemption").empty()) continue;
    const auto why = one.text("obstacle") + one.text("exemption");
    const auto target = "/1.0/instances/" + text_rules::percent_encode(one.text("name")) +
                        "?project=" + text_rules::percent_encode(one.text("project"));
    const auto set = !why.empty()      ? fail(errc::refused, why)
                     : with.is_dry_run ? ok()
                                       : patch_config(with, target, one);
    if (set)
      labels.insert(instance_label(one));
    else
      failures += (failures.empty() ? "Failed to protect " : "; ") + instance_label(one) + ": " +
                  set.error().detail;
  }
  if (with.is_dry_run) std::cout << "Nothing was changed.\n";
  if (!with.is_dry_run && !labels.empty()) {
    const auto apply = [&]() -> status {
      MUSTER_TRY(patch_config(with, "/1.0", *plan));
      return await_verdicts(with, labels);
    };
    if (const auto done = apply(); !done)
      failures += (failures.empty() ? "" : "; ") + done.error().detail;
  }
  return failures.empty() ? ok() : fail(errc::refused, failures);
}

}  // namespace

void add_protect(CLI::App& app, ended& how) {
  const auto with = std::make_shared<protect_options>();
  auto* to = app.add_subcommand(
      "protect", "Turn on replicas and failover, and wait until instances can fail over");
  to->add_option("INSTANCE", with->name, "Name of the instance");
  to->add_option(
      "--project", with->project,
      "Project of the instance. Without an instance, protect all that exist in the project");
  to->add_flag("--all", with->is_all, "Protect the existing instances of all projects")
      ->excludes("INSTANCE", "--project");
  to->add_option("--replicas", with->replicas,
                 "Keep this many replicas. Default: as configured, or 1")
      ->check(CLI::Range(1, 5));
  to->add_option("--timeout", with->timeout_s, "Stop waiting after this many seconds")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  to->add_flag("--dry-run", with->is_dry_run,
               "Show the changes and the disk space, and change nothing");
  add_data_dir(to, with->data_dir);
  to->callback([with, &how] { how = end_of(protect(*with)); });
}

}  // namespace muster::tools
