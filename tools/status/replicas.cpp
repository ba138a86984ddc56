#include "tools/status/replicas.hpp"

#include "http/message/message.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/own_member.hpp"
#include "tools/status/screen.hpp"

#include <algorithm>
#include <iostream>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr const char* replicas_route = "/internal/failover/replicas";

std::vector<json_object> objects_in(const json_object& of, const char* field) {
  return of.objects(field).value_or(std::vector<json_object>{});
}

result<std::string> fetch_verdicts(const replica_options& with) {
  return ask_member(with.data_dir, "GET",
                    std::string(replicas_route) + "?project=" + http::percent_encode(with.project) +
                        "&name=" + http::percent_encode(with.name),
                    "");
}

result<std::vector<json_object>> parse_verdicts(const result<std::string>& json,
                                                const char* field = "instances") {
  const auto answer = json ? json_object::parse(*json, limits::answer_bytes_max) : json.error();
  MUSTER_TRY(answer);
  return objects_in(*answer, field);
}

std::string full_name(const json_object& verdict) {
  return one_line(verdict.text("project") + "/" + verdict.text("name"));
}

std::string replica_table(const std::vector<json_object>& verdicts) {
  std::vector<std::vector<std::string>> rows{
      {"INSTANCE", "REPLICA ON", "DATA", "LOSS", "VOLUMES", "SNAPSHOTS", "IMAGE", "PROBLEM"}};
  for (const auto& verdict : verdicts)
    for (const auto& r : objects_in(verdict, "replicas")) {
      const auto number = [&](const char* field, const char* unit) {
        return r.has(field) ? std::to_string(r.number(field)) + unit : "-";
      };
      rows.push_back({full_name(verdict), one_line(r.text("member")), r.text("lineage"),
                      number("loss_seconds", "s"), number("volumes", ""), number("snapshots", ""),
                      r.text("image").empty() ? "-" : r.text("image").substr(0, 12),
                      one_line(r.text("problem"))});
    }
  return rows.size() == 1 ? "" : "\n" + table_of(rows);
}

std::string age_of(const json_object& replica) {
  return replica.has("age_ms") ? std::to_string(replica.number("age_ms") / 1000) + "s" : "-";
}

std::string volume_table(const std::vector<json_object>& volumes) {
  std::vector<std::vector<std::string>> rows{{"VOLUME", "PROJECT", "ON", "REPLICA ON", "AGE"}};
  for (const auto& v : volumes)
    for (const auto& r : objects_in(v, "replicas"))
      rows.push_back({one_line(v.text("name")), one_line(v.text("project")),
                      one_line(v.text("member").empty() ? "-" : v.text("member")),
                      one_line(r.text("member")), age_of(r)});
  return table_of(rows);
}

status request_action(const replica_options& with, const char* action, const std::string& member) {
  json_writer w;
  w.begin_object().field("action", action).field("name", with.name).field("project", with.project);
  w.field("member", member)
      .field("start", !with.stays_stopped)
      .field("full", with.is_full)
      .field("member_is_off", with.is_member_off)
      .end_object();
  return have_member_do(with.data_dir, "POST", replicas_route, w.take());
}

/// Refuses if the instance's member works, before the operator is told to power that member off.
/// The server decides all other cases.
status check_owner_may_be_down(const replica_options& with, const json_object& verdict) {
  const auto owner = verdict.text("member");
  if (owner.empty() || verdict.flag("held") || verdict.flag("member_has_failed")) return ok();
  const auto shown =
      request_object(with.data_dir, "GET", "/1.0/cluster/members/" + http::percent_encode(owner));
  if (!shown || shown->text("message") != "Fully operational") return ok();
  return fail(errc::bad_request, "Cannot promote a replica of \"" + with.name +
                                     "\": its cluster member " + one_line(owner) +
                                     " is not offline. Use \"incus move\", which loses no data");
}

status ask_for_promotion() {
  if (::isatty(STDIN_FILENO) == 0) return ok();
  std::cerr << "Promote the replica? (yes/no) [default=no]: ";
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "yes" || answer == "y" ? ok()
                                          : status(fail(errc::refused, "Nothing was changed"));
}

status confirm_promotion(const replica_options& with, const json_object& verdict,
                         const json_object& replica) {
  std::cout << "The replica of " << full_name(verdict) << " on " << one_line(replica.text("member"))
            << " lacks up to " << replica.number("loss_seconds") << " s of writes"
            << (replica.text("problem").empty() ? "" : "; " + one_line(replica.text("problem")))
            << ".\n";
  if (with.is_confirmed || verdict.text("member").empty()) return ok();
  std::cerr << "Warning: " << one_line(verdict.text("member"))
            << (verdict.flag("held")
                    ? " keeps its own files of the instance for a week only: see muster undelete.\n"
                    : " must be powered off. If it is only cut off, the instance may run twice.\n");
  return ask_for_promotion();
}

status promote_volume_replica(const replica_options& with) {
  const auto volumes = parse_verdicts(fetch_verdicts(with), "volumes");
  MUSTER_TRY(volumes);
  std::cout << volume_table(*volumes)
            << "The volume loses the writes since its replica's last sync.\n";
  MUSTER_TRY(with.is_confirmed ? ok() : ask_for_promotion());
  MUSTER_TRY(request_action(with, "promote", with.member));
  std::cout << "The replica of " << with.name << " is now the volume.\n";
  return ok();
}

}  // namespace

std::string verdict_sentence(const json_object& verdict) {
  if (!verdict.flag("possible")) return "no: " + one_line(verdict.text("why"));
  return "yes: to " + one_line(verdict.text("to")) +
         (verdict.flag("recreates")
              ? ", recreated from its image"
              : ", losing up to " + std::to_string(verdict.number("loss_seconds")) + " s");
}

std::string verdict_table(const std::vector<json_object>& verdicts) {
  std::vector<std::vector<std::string>> rows{{"INSTANCE", "ON", "FAILS OVER"}};
  for (const auto& verdict : verdicts)
    rows.push_back({full_name(verdict),
                    one_line(verdict.text("member").empty() ? "-" : verdict.text("member")),
                    verdict_sentence(verdict)});
  return table_of(rows);
}

status list_replicas(const replica_options& with) {
  const auto json = fetch_verdicts(with);
  const auto verdicts = parse_verdicts(json);
  MUSTER_TRY(verdicts);
  const auto volumes = parse_verdicts(json, "volumes");
  MUSTER_TRY(volumes);
  if (with.as_json) {
    std::cout << *json << "\n";
    return ok();
  }
  if (!verdicts->empty())
    std::cout << verdict_table(*verdicts) << replica_table(*verdicts);
  else if (with.name.empty())
    std::cout << "No instance has cluster.replicas or cluster.healing set.\n";
  if (!volumes->empty()) std::cout << (with.name.empty() ? "\n" : "") << volume_table(*volumes);
  return ok();
}

status drop_replicas(const replica_options& with) {
  MUSTER_TRY(request_action(with, "drop", with.member));
  std::cout << "The " << (with.member.empty() ? "replicas" : "replica on " + with.member) << " of "
            << with.name << " will be moved to the trash.\n";
  return ok();
}

status sync_replicas(const replica_options& with) {
  MUSTER_TRY(request_action(with, "sync", with.member));
  std::cout << (with.member.empty() ? "All replicas of " + with.name + " are"
                                    : "The replica of " + with.name + " on " + with.member + " is")
            << " up to date.\n";
  return ok();
}

status promote_replica(const replica_options& with) {
  if (with.name.find('/') != std::string::npos) return promote_volume_replica(with);
  const auto verdicts = parse_verdicts(fetch_verdicts(with));
  MUSTER_TRY(verdicts);
  auto member = with.member;
  for (const auto& verdict : *verdicts) {
    const auto replicas = objects_in(verdict, "replicas");  // sorted with the best replica first
    const auto chosen = std::ranges::find_if(replicas, [&](const json_object& r) {
      return member.empty() || r.text("member") == member;
    });
    // Without a usable replica, send the request anyway, so that the server's error says why.
    if (chosen == replicas.end() || !chosen->flag("usable")) break;
    MUSTER_TRY(check_owner_may_be_down(with, verdict));
    MUSTER_TRY(confirm_promotion(with, verdict, *chosen));
    member = chosen->text("member");
  }
  MUSTER_TRY(request_action(with, "promote", member));
  std::cout << with.name << (with.stays_stopped ? " is on " : " runs on ") << one_line(member)
            << (with.stays_stopped ? ", stopped.\n" : ".\n");
  return ok();
}

}  // namespace muster::tools
