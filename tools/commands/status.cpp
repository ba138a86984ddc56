#include "schemas/basic/limits.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/problems/problem_kinds.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/screen.hpp"

#include <cstdio>
#include <thread>

namespace muster::tools {

namespace {

/// For scripts; docs/how-to/troubleshooting.md says what to do at each.
enum exit_code : int { well = 0, degraded = 1, no_quorum = 2, not_asked = 3 };

struct status_options {
  std::string data_dir;
  std::string what;
  bool as_json = false;
  bool watch = false;
};

/// Image by image: how many copies there are of how many wanted, and what each member has.
status show_images(const std::string& data_dir, bool as_json) {
  if (uses_remote())
    return fail(errc::bad_request, "muster status images runs only on a member, without --remote");
  auto json = ask_member(data_dir, "GET", "/internal/images/status", "");
  if (!json) return json.error();
  if (as_json) {
    std::printf("%s\n", json->c_str());
    return ok();
  }
  auto answer = json_object::parse("{\"images\":" + *json + "}");
  if (!answer) return answer.error();
  for (const auto& i : answer->objects("images").value_or(std::vector<json_object>{})) {
    std::string line = i.text("fingerprint").substr(0, 12) + "  " +
                       std::to_string(i.number("here")) + " of " +
                       std::to_string(i.number("wanted"));
    const auto members = i.object("members");
    for (const auto& name : members.names()) line += "  " + name + ": " + members.text(name);
    std::printf("%s\n", line.c_str());
  }
  return ok();
}

const char* overview_route() {
  return uses_remote() ? "/1.0/cluster/overview" : "/internal/overview";
}

bool has_damaged_stores(const std::string& data_dir) {
  const auto json = ask_member(data_dir, "GET", "/internal/status", "");
  const auto reported = json ? json_object::parse(*json, limits::answer_bytes_max) : json.error();
  return reported && (reported->flag("repairing") || reported->flag("state_lost"));
}

/// A member that serves nothing says why, and that is its answer.
result<std::string> look(const std::string& data_dir) {
  auto json = ask_member(data_dir, "GET", overview_route(), "");
  if (json || json.error().code != errc::refused || uses_remote()) return json;
  json_writer w;
  w.begin_object().field("state", "cut off");
  w.field("reasons", std::vector<std::string>{json.error().detail});
  const auto& row = problems::row_of(has_damaged_stores(data_dir) ? problems::kind::raft_log_damaged
                                                                  : problems::kind::cut_off);
  w.field("problems_open", std::uint64_t{1}).key("problems").begin_array().begin_object();
  w.field("id", row.name).field("kind", row.name).field("title", row.title);
  w.field("cause", json.error().detail).field("fixer", "operator").field("degrades", true);
  w.field("action", row.action).key("steps").begin_array().end_array();
  return w.end_object().end_array().end_object().take();
}

/// Points to `muster undelete` while the trash has something that it can restore.
std::string trash_line(const std::string& data_dir) {
  const auto json = ask_member(data_dir, "GET", "/internal/deleted", "");
  const auto trash =
      json ? json_object::parse("{\"all\":" + *json + "}", limits::answer_bytes_max) : json.error();
  if (!trash) return "\nFailed to list deleted instances: " + one_line(trash.error().detail) + "\n";
  const auto count = trash->objects("all").value_or(std::vector<json_object>{}).size();
  if (count == 0) return "";
  return "\nDeleted instances and volumes that can still be restored: " + std::to_string(count) +
         ". List them with: muster undelete\n";
}

ended show_once(const status_options& with) {
  const auto json = look(with.data_dir);
  const auto seen = json ? json_object::parse(*json, limits::answer_bytes_max) : json.error();
  if (!seen) {
    std::fprintf(stderr, "muster: %s\n", seen.error().detail.c_str());
    return not_asked;
  }
  auto text = with.as_json ? *json + "\n" : screen_of(*seen);
  // The trash is read from all members, which is slow if one of them is down.
  if (seen->text("state") == "well" && !with.as_json && !with.watch && !uses_remote())
    text += trash_line(with.data_dir);
  if (with.watch && !with.as_json) std::fputs("\033[H\033[2J", stdout);
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
  const auto state = seen->text("state");
  return state == "well" ? well : state == "degraded" ? degraded : no_quorum;
}

/// Instance by instance: who has its replicas, and how old they are.
status show_replicas(const std::string& data_dir, bool as_json) {
  const auto json = ask_member(data_dir, "GET", overview_route(), "");
  const auto seen = json ? json_object::parse(*json, limits::answer_bytes_max) : json.error();
  if (!seen) return seen.error();
  const auto text = as_json ? json_at(*json, "replicas").value_or("[]") + "\n" : replicas_of(*seen);
  std::fputs(text.c_str(), stdout);
  return ok();
}

ended show(const status_options& with) {
  if (with.what == "images") return end_of(show_images(with.data_dir, with.as_json));
  if (with.what == "replicas") return end_of(show_replicas(with.data_dir, with.as_json));
  for (;; std::this_thread::sleep_for(std::chrono::seconds(1)))
    if (auto how = show_once(with); !with.watch) return how;
}

}  // namespace

void add_status(CLI::App& app, ended& how) {
  const auto with = std::make_shared<status_options>();
  auto* to =
      app.add_subcommand("status", "Show the state of the cluster, its members and its problems");
  to->footer("Exits with 0: healthy, 1: degraded, 2: no quorum, 3: the member did not answer.");
  add_data_dir(to, with->data_dir);
  to->add_option("what", with->what, "Show only the copies of images, or the replicas of instances")
      ->check(CLI::IsMember({"images", "replicas"}));
  add_format(to, with->as_json);
  add_remote(to);
  to->add_flag("--watch", with->watch, "Refresh every second until Ctrl-C");
  to->callback([with, &how] { how = show(*with); });
}

}  // namespace muster::tools
