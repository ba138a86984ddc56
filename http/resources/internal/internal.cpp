#include "actors/link/probe.hpp"
#include "actors/membership/membership.hpp"
#include "actors/node/activation.hpp"
#include "actors/node/node.hpp"
#include "actors/node/removal/former_members.hpp"
#include "actors/node/stores/damage_tracker.hpp"
#include "actors/workflows/members/evacuation.hpp"
#include "http/resources/cluster/join_admission.hpp"
#include "http/resources/internal/tasks.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/texts/version.hpp"
#include "storage/threads/waits.hpp"

#include <charconv>

/// What members, and the muster command on the unix socket, ask of each other.
namespace muster::http {

namespace {

/// A number of the query or path; none if it is something else.
std::optional<std::uint64_t> number_of(const std::string& text) {
  std::uint64_t n = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), n);
  if (read.ec != std::errc{} || read.ptr != text.data() + text.size()) return std::nullopt;
  return n;
}

response bytes_or_error(result<std::string> bytes) {
  if (!bytes) return error(bytes.error());
  response out;
  out.content_type = "application/octet-stream";
  out.body = *std::move(bytes);
  return out;
}

response offer_snapshot(api& a, const request& r) {
  const auto index = number_of(r.parameter("index"));
  if (!index) return error(400, "the snapshot index must be a number");
  auto now = a.server().now();
  return bytes_or_error(now ? (*now)->offer_snapshot({*index}) : now.error());
}

response send_chunk(api& a, const captures& c) {
  const auto n = number_of(c.at("chunk"));
  if (!n) return error(400, "the chunk number must be a number");
  auto now = a.server().now();
  return bytes_or_error(now ? (*now)->snapshot_chunk(c.at("id"), *n) : now.error());
}

void show_snapshots(json_writer& w) {
  w.begin_object();
  const auto show = [&](const char* name, const std::atomic<std::uint64_t>& n) {
    w.field(name, n.load(std::memory_order_relaxed));
  };
  show("made", counts().snapshots_made);
  show("chunks_sent", counts().snapshot_chunks_sent);
  show("begun", counts().snapshots_begun);
  show("continued", counts().snapshots_continued);
  show("chunks_taken", counts().snapshot_chunks_taken);
  show("chunks_damaged", counts().snapshot_chunks_damaged);
  w.end_object();
}

response show_status(api& a) {
  auto r = a.server().now();
  if (!r) return error(r.error());
  const auto view = (*r)->view();
  const auto board = (*r)->board();
  const auto& raft = board.raft;
  const auto name = [&](member_id id) {
    const auto m = view->row<member>({}, {id.value});
    return m ? m->name : std::string{};
  };
  json_writer w;
  w.begin_object().field("name", a.server().name()).field("version", build_version);
  w.field("role", raft::name_of(raft.now)).field("term", raft.term.value);
  w.field("leader", name(raft.leader)).field("commit", raft.commit.value);
  w.field("applied", board.applied.value).field("first", raft.first.value);
  w.field("level", std::uint64_t{view->only<cluster>().value_or(cluster{}).level});
  w.field("last", raft.last.value).field("last_term", raft.last_term.value);
  w.field("quorum_silence_ms", static_cast<std::uint64_t>((*r)->quorum_silence().count()));
  w.field("tick_ms", static_cast<std::uint64_t>(board.tick_period.count()));
  w.field("condemned", raft.condemned);
  w.field("repairing", (*r)->damage().is_repairing());
  w.field("state_lost", (*r)->damage().is_state_lost());
  w.field("removed", a.server().why_removed().value_or(""));
  w.field("excluded", a.server().identity().exclusion().value_or(failure{}).detail);
  w.field("incarnation", std::to_string((*r)->who().started.value));
  w.field("address", a.server().address());
  w.field("runs_for", node::reason_to_run(*view, a.server().self()));
  w.field("voters", static_cast<std::uint64_t>(raft.members.voters.size()));
  show_snapshots(w.key("snapshots"));
  const auto online = a.online();
  w.key("members").begin_array();
  for (const auto& m : view->all<member>()) {
    w.begin_object().field("name", m.name).field("address", m.address);
    const std::string kind = roles::role_name(raft.members, m.id());
    w.field("kind", kind.empty() ? "joining" : kind);
    if (const auto standing = view->row<member_standing>({}, m.head.id)) {
      w.field("offline", standing->is_offline);
      w.field("role_reason", standing->role_reason);
      w.field("role_since", render::time(standing->role_since_ms));
    }
    w.field("reachable", online.contains(m.id())).field("linked", board.sessions.contains(m.id()));
    for (const auto& p : raft.progress)
      if (p.peer == m.id()) {
        w.field("lag", raft.last.value - std::min(raft.last.value, p.match.value));
        w.field("differs", p.differs).field("condemned", p.condemned);
      }
    w.end_object();
  }
  return sync(w.end_array().end_object().take());
}

response show_log_levels() {
  json_writer w;
  w.begin_object();
  for (std::size_t i = 0; i < log_parts.size(); ++i)
    w.field(log_parts[i], log_levels[static_cast<std::size_t>(least_logged[i].load())]);
  return sync(w.end_object().take());
}

/// Of this member, until it ends.
response set_log_levels(const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  std::map<std::size_t, log_level> wanted;
  for (const auto& name : body->names()) {
    const auto part = named_in<log_part>(log_parts, name);
    const auto level = named_in<log_level>(log_levels, body->text(name));
    if (!part)
      return error(400,
                   "there is no log part \"" + name + "\": `muster log-level` lists all parts");
    if (!level)
      return error(400, "the level of " + name + " must be debug, info, warning or error");
    wanted[static_cast<std::size_t>(*part)] = *level;
  }
  for (const auto& [part, level] : wanted) least_logged[part] = level;
  return show_log_levels();
}

/// Gives an instance to another member, whose generation counts from then on. Its files stay where
/// they are: for whoever has moved them, or has given them up.
response give_instance(api& a, const request& r, const std::string& name) {
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), name);
  if (!i) return error(404, "Instance not found");
  const auto to = s.by_name<member>({}, r.parameter("target"));
  if (!to) return error(404, "Cluster member not found");
  return a.submitted(r, move_instance{key_of(*i), to->id()});
}

/// Returns the refusal for a server that has a member's certificate and may not act as the member.
std::optional<response> refusal_of_claim(api& a, const request& r,
                                         const std::string& new_address = {}) {
  const auto who = a.server().find_trusted(r.peer.fingerprint);
  if (!who || !who->member) return std::nullopt;
  const auto admitted =
      a.server().identity().admit(who->member, r.header(node::claim_header), new_address);
  if (admitted) return std::nullopt;
  if (admitted.error().code != errc::conflict) return error(503, admitted.error().detail);
  response out;
  out.status = 409;
  out.content_type = "text/plain";
  out.headers[node::excluded_header] = "true";
  out.body = admitted.error().detail;
  return out;
}

response record_address(api& a, const request& r) {
  const auto who = a.server().find_trusted(r.peer.fingerprint);
  if (!who || !who->member) return error(403, "not authorized");
  if (auto refusal = refusal_of_claim(a, r, r.body)) return *std::move(refusal);
  auto done = membership::record_address(a.server(), who->member, r.body, api::requestor_of(r));
  return done ? empty_sync() : error(done.error());
}

/// Waits up to `core.shutdown_timeout` for the tasks that clients have started, except commands.
void wait_for_operations(api& a) {
  constexpr std::uint64_t minutes_max = 1'000'000;
  const auto config =
      a.server().local_view()->only<server_config>().value_or(server_config{}).config;
  const auto minutes =
      std::min(units::number(value_in(config, "core.shutdown_timeout")).value_or(5), minutes_max);
  const auto deadline = clock::now() + std::chrono::minutes(minutes);
  const auto is_awaited = [](const node::operation& one) {
    return one.kind == node::op_class::task && !one.has_ended() && !one.is_exec && !one.is_due &&
           !one.is_open;
  };
  ignore_error(
      storage::wait_until(
          deadline, "the running operations", storage::every(std::chrono::milliseconds(100)),
          [&] { return std::ranges::none_of(a.server().ops().list(), is_awaited); }),
      "the shutdown goes on after core.shutdown_timeout");
}

response answer_knock(api& a, const request& r) {
  const auto who = a.server().find_trusted(r.peer.fingerprint);
  const auto standing =
      a.server().local_view()->row<member_standing>({}, {who ? who->member.value : 0});
  const bool is_excluded =
      who && who->member && r.header(node::elsewhere_header) == node::excluded_asker;
  if ((standing && standing->is_left_out) || is_excluded)
    if (auto answer = a.answer_former_member(r, who->member)) return *std::move(answer);
  if (!r.header(node::elsewhere_header).empty()) return empty_sync();  // both are former members
  if (auto refusal = refusal_of_claim(a, r)) return *std::move(refusal);
  auto now = a.server().now();
  if (who && who->member && now) (*now)->peers().dial_now(who->member);
  return empty_sync();
}

}  // namespace

void add_internal_routes(router& routes, api& a) {
  routes.add("POST", "/internal/instances/{name}/owner", [&a](const request& r, const captures& c) {
    return give_instance(a, r, c.at("name"));
  });

  routes.add("PUT", "/internal/shutdown", [&a](const request& r, const captures&) {
    // `muster shutdown` sends no parameter: when the host goes down, the instances need the time.
    if (r.parameter("force") == "false") wait_for_operations(a);
    if (a.server().is_clustered()) {
      workflows::evacuate_at_shutdown(a.work(), a.for_whom(r));
      a.server().hand_over();
      a.work().wait_for_stable_roles();
    }
    const auto ended = a.shut_down();
    return ended ? empty_sync() : error(ended.error());
  });
  routes.add("GET", "/internal/ready", [&a](const request&, const captures&) {
    return a.is_ready() ? empty_sync() : error(503, "Daemon is starting up");
  });
  routes.add("GET", "/internal/log", [](const request&, const captures&) {
    response out;
    out.content_type = "text/plain; charset=utf-8";
    if (const auto lines = last_log_lines.load()) out.body = lines();
    return out;
  });
  routes.add("GET", "/internal/log-levels",
             [](const request&, const captures&) { return show_log_levels(); });
  routes.add("PUT", "/internal/log-levels",
             [](const request& r, const captures&) { return set_log_levels(r); });
  routes.add("GET", "/internal/tasks",
             [](const request&, const captures&) { return list_tasks(); });
  routes.add("GET", "/internal/status",
             [&a](const request&, const captures&) { return show_status(a); });
  routes.add("GET", "/internal/snapshot",
             [&a](const request& r, const captures&) { return offer_snapshot(a, r); });
  routes.add("GET", "/internal/snapshot/{id}/{chunk}",
             [&a](const request&, const captures& c) { return send_chunk(a, c); });
  routes.add("POST", "/internal/cluster/check",
             [&a](const request& r, const captures&) { return check_join(a, r); });
  routes.add("POST", "/internal/cluster/join",
             [&a](const request& r, const captures&) { return accept_join(a, r, false); });
  routes.add("POST", "/internal/cluster/witness",
             [&a](const request& r, const captures&) { return accept_join(a, r, true); });
  routes.add("POST", "/internal/cluster/address",
             [&a](const request& r, const captures&) { return record_address(a, r); });
  routes.add("POST", "/internal/knock",
             [&a](const request& r, const captures&) { return answer_knock(a, r); });
}

upgrade_answer api::open_upgrade(const std::string& protocol, request& r) {
  upgrade_answer answer;
  const auto& who = *r.principal;
  const bool is_whole = who.may == access::full || who.may == access::member;
  const auto refuse = [&answer](response why) {
    answer.refusal = std::move(why);
    return std::move(answer);
  };
  if (r.peer.only_metrics) return refuse(error(404, "not found"));
  if (is_foreign(r, true))
    return refuse(error(403, "not authorized: the request is from another site"));
  if (const auto why = node_.barred(); why && protocol == "websocket") return refuse(error(*why));
  if (protocol == "muster-link") {
    if (who.may != access::member || r.path != "/internal/link")
      return refuse(error(403, "not authorized"));
    if (auto refusal = refusal_of_claim(*this, r)) return refuse(*std::move(refusal));
    answer.take_stream = [this, print = r.peer.fingerprint](std::shared_ptr<tls::stream> s) {
      (void)node_.accept_link(print, std::move(s)).ok();
    };
    return answer;
  }
  if (protocol == rpc::stream_protocol)
    return who.may == access::member ? open_machine(r) : refuse(error(403, "not authorized"));
  if (protocol == "muster-probe") {
    if (!is_whole || r.peer.is_unix || who.is_scripted) return refuse(error(403, "not authorized"));
    answer.take_stream = [this](std::shared_ptr<tls::stream> s) {
      with_.probe.serve(std::move(s));
    };
    return answer;
  }
  if (protocol == "websocket" && r.path == "/1.0/events") {
    if (is_whole || who.may == access::restricted) return open_events(r, who);
    return refuse(error(403, "not authorized"));
  }
  if (protocol == "websocket" && r.segments.size() == 4 && r.segments[1] == "operations" &&
      r.segments[3] == "websocket")
    return open_operation(r);  // it wants a secret
  if (protocol == "sftp" || protocol == "nbd" || protocol == "tcp") {
    if (auto no = refused(r, who)) return refuse(*std::move(no));
    if (r.way && r.way->row->path.ends_with(protocol == "tcp" ? "/port-forward" : "/" + protocol))
      return open_files(r);
  }
  return refuse(error(404, "not found"));
}

}  // namespace muster::http
