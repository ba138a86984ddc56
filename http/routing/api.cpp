#include "http/routing/api.hpp"

#include "actors/events/event_hub.hpp"
#include "actors/link/tls/https_client.hpp"
#include "actors/node/node.hpp"
#include "actors/node/removal/former_members.hpp"
#include "actors/node/secrets.hpp"
#include "actors/rpc/forwarding.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/sessions/exec_session.hpp"
#include "http/config/instance_keys.hpp"
#include "http/identity/client_authority.hpp"
#include "http/identity/oidc_logins.hpp"
#include "http/identity/oidc_sessions.hpp"
#include "http/identity/secret_masking.hpp"
#include "http/message/when_answered.hpp"
#include "http/routing/audited_actions.hpp"
#include "http/routing/body_fields.hpp"
#include "http/routing/client_routing.hpp"
#include "http/routing/file_sessions.hpp"
#include "http/routing/incoming_parcels.hpp"
#include "http/routing/member_events.hpp"
#include "http/routing/operation_waits.hpp"
#include "http/routing/push_secrets.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/projects.hpp"

#include <caf/send.hpp>

#include <cstdio>
#include <random>

namespace muster::http {

api::api(services with)
    : with_(std::move(with)),
      node_(with_.server),
      execs_(std::make_unique<workflows::exec_sessions>()),
      image_pushes_(std::make_unique<push_secrets>()),
      files_(std::make_unique<file_sessions>()),
      parcels_(std::make_unique<incoming_parcels>()),
      logins_(std::make_unique<oidc_logins>(node_, [this] { return node_.shown_pair().key; })),
      sessions_(std::make_unique<oidc_sessions>()),
      authority_(std::make_unique<client_authority>(node_.data_dir())),
      authorization_(std::make_unique<scripted_authorization>()) {
  if (const auto& loaded = authority_->load_status(); !loaded)
    log_line(log_part::http, log_level::error,
             "All client certificates are refused, because " + loaded.error().detail);
  waits_ = std::make_unique<operation_waits>([this](const request& r) {
    auto look = r;
    look.target = r.path + "?timeout=0";
    const auto m = local_member(node::member_of_uuid(r.found.at("id")));
    return m ? ask_of_operation(look, *m) : error(404, "Operation not found");
  });
}

api::~api() = default;

void api::keep_house() {
  files_->drop_expired();
  if (!has_scriptlet_route(server_config_now())) authorization_->stop();
}

/// Images, single files, and instances and volumes that come from another member or from a
/// backup.
bool api::is_upload(const request& r) {
  const auto& method = r.method;
  const auto& path = r.path;
  if (path == "/1.0/instances" || path == "/1.0/containers")
    return method == "POST" && r.header("content-type") == "application/octet-stream";
  if (path == "/1.0/images") return method == "POST";
  if (path.starts_with("/1.0/storage-pools/") && path.ends_with("/volumes/custom"))
    return method == "POST" && r.header("content-type") == "application/octet-stream";
  if (path.starts_with(rpc::calls_route) || path.starts_with("/internal/arrivals/") ||
      path.starts_with("/internal/replicas/"))
    return method == "PUT";
  const auto is_of = [&](std::string_view kind, int parts) {
    return path.starts_with(kind) && std::count(path.begin(), path.end(), '/') == parts;
  };
  return method == "POST" && path.ends_with("/files") &&
         (is_of("/1.0/instances/", 4) || is_of("/1.0/containers/", 4) ||
          is_of("/1.0/storage-pools/", 7));
}

// --- who may what

bool api::is_of_same(const requestor& who, const request& r) {
  const auto now = requestor_of(r);
  return who.username == now.username && who.protocol == now.protocol;
}

workflows::caller api::for_whom(const request& r) const { return {requestor_of(r), r.trace}; }

namespace {

/// Tells requests apart in logs; no secret.
std::string new_trace() {
  static thread_local std::mt19937_64 chance{std::random_device{}()};
  char text[13];  // small enough to need no memory of its own
  std::snprintf(text, sizeof text, "%012llx", static_cast<unsigned long long>(chance() >> 16));
  return text;
}

bool is_trace(std::string_view text) {
  return text.size() == 12 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// `?consistency=`: strict, stale, or as usual.
node::freshness wanted_of(const request& r) {
  const auto text = r.parameter("consistency");
  if (text == "strict") return node::freshness::strict;
  return text == "stale" ? node::freshness::stale : node::freshness::usual;
}

}  // namespace

namespace {

/// Masks the response of an endpoint that viewers may read.
void hide_secrets(const request& r, response& made) {
  const auto& roles = r.principal->roles;
  if (!roles || roles->in_cluster >= access_role::operator_role || !r.way ||
      r.way->row->needs != access_role::viewer || made.status != 200 ||
      !made.content_type.starts_with("application/json") || made.body.empty())
    return;
  made.body = mask_secrets(made.body, r, *roles);
  // The ETag is a hash of the values, which would allow guessing them.
  if (made.body.find("\"(masked)\"") != std::string::npos) made.headers.erase("ETag");
}

/// Returns the path and the query without the secrets of operations, images and logins.
std::string target_for_log(const request& r) {
  return r.query.contains("secret") || r.query.contains("code") ? r.path : r.target;
}

response with_headers(response answer, const std::map<std::string, std::string>& more) {
  if (more.empty()) return answer;
  return when_answered(std::move(answer),
                       [more](response& made) { made.headers.insert(more.begin(), more.end()); });
}

}  // namespace

void api::tell_of_links() {
  const auto now = online();
  const auto before = std::exchange(linked_, now);
  if (before == now || before.empty()) return;
  const auto view = node_.local_view();
  for (const auto& m : view->all<member>()) {
    if (before.contains(m.id()) == now.contains(m.id())) continue;
    muster::event e;
    e.head.created_ms = wall_ms();
    e.action = now.contains(m.id()) ? "cluster-member-reachable" : "cluster-member-unreachable";
    e.project = default_project;
    e.source = state::path_of(*view, m);
    with_.events.say({events::kind::lifecycle, e.project, 0},
                     [&] { return render::event(e, node_.name()); });
  }
}

response api::dispatch_and_tell(request& r) {
  auto answer = router::dispatch(r);
  if (!r.way || !audited_action_of(*r.way->row)) return answer;
  return when_answered(std::move(answer), [this, asked = r.keep()](const response& made) {
    if (made.status < 300) audit_success(*asked);
  });
}

response api::handle(request& r) {
  // A member that passes a request on says whose work it is.
  const auto begun = r.header("x-muster-request");
  r.trace = is_trace(begun) && is_of_member(r) ? begun : new_trace();
  const works_for its_request(r.trace);
  routes_.look_up(r);
  const auto cookies = log_in(r);
  // Transfers between members keep their deadlines, after which they resume on a new connection.
  r.may_pause = r.principal->may != access::none && r.path.starts_with("/1.0/");
  response answer;
  answer.content_type.clear();
  if (r.method != "OPTIONS") answer = handle_known(r);
  if (r.principal->is_scripted)
    answer = when_answered(std::move(answer), [this, asked = r.keep()](response& made) {
      authorization_->filter(*node_.local_view(), *asked, made);
    });
  if (!r.peer.is_unix && !is_of_member(r))
    answer = when_answered(std::move(answer), [this, cookies, asked = r.keep()](response& made) {
      made.cookies.insert(made.cookies.end(), cookies.begin(), cookies.end());
      if (made.status == 403) audit_denial(*asked, *asked->principal);
      hide_secrets(*asked, made);
    });
  return with_headers(std::move(answer), cross_site_headers(r));
}

upgrade_answer api::on_upgrade(const std::string& protocol, request& r) {
  // The method and the path determine the role that the stream needs.
  routes_.look_up(r);
  const auto config = server_config_now();
  log_in(r);
  const auto& who = *r.principal;
  upgrade_answer answer;
  if (!who.token_error.empty()) {
    answer.refusal = logins_->challenge(who.token_error);
    return answer;
  }
  const bool is_oidc = who.who.protocol == oidc_protocol && who.may != access::member;
  const bool is_routed = !who.client_class.empty() && !r.peer.is_unix;
  const auto policy = routing_policy(who.client_class, config);
  if (is_routed) stream_policies_.put(session_of(r), {who.client_class, policy});
  if (is_oidc)
    sessions_->open(who.who, who.roles ? *who.roles : state::role_set{},
                    logins_->provider().current_settings());
  answer = open_upgrade(protocol, r);
  // Opening a stream can take seconds, in which a revocation finds nothing to close.
  if (const auto now = rights_of(r).roles;
      !answer.refusal && who.roles && now && !now->includes(*who.roles))
    answer.refusal = error(403, "not authorized: a role was revoked during the request");
  if (!answer.refusal && is_routed &&
      policy != routing_policy(who.client_class, server_config_now()))
    answer.refusal =
        error(403, "not authorized: the authorization settings changed during the request");
  if (is_oidc || (r.headers.contains("authorization") && !is_of_member(r)))
    answer.session = session_of(r);
  if (!answer.refusal) audit_success(r);
  if (answer.refusal && answer.refusal->status == 403) audit_denial(r, who);
  return answer;
}

std::string api::session_of(const request& r) {
  const auto& who = *r.principal;
  return who.who.protocol == oidc_protocol && who.may != access::member
             ? oidc_sessions::name_of(who.who)
             : r.peer.fingerprint;
}

std::vector<std::string> api::take_revoked_sessions() {
  auto revoked = sessions_->take_revoked(*node_.local_view());
  const auto config = server_config_now();
  stream_policies_.erase_if([&](const std::string& session, const auto& opened) {
    if (opened.second == routing_policy(opened.first, config)) return false;
    revoked.push_back(session);
    return true;
  });
  return revoked;
}

/// For whoever listens to the log.
void api::tell_of(const request& r) const {
  if (is_logged(log_part::http, log_level::debug))
    log_line(log_part::http, log_level::debug,
             r.method + " " + r.path + " for " + requestor_of(r).username);
  with_.events.say({events::kind::logging, {}, 0}, [&] {
    const auto who = requestor_of(r);
    return render::log_event("debug", "Handling API request",
                             {{"ip", who.address},
                              {"method", r.method},
                              {"protocol", who.protocol},
                              {"url", target_for_log(r)},
                              {"username", who.username}},
                             node_.name(), wall_ms());
  });
}

namespace {

/// Lists that Incus gives of one project or of all, and refuses to who says both.
bool is_of_one_or_all(const request& r) {
  constexpr std::array lists{"/1.0/instances", "/1.0/images", "/1.0/operations",
                             "/1.0/storage-pools/{pool}/volumes",
                             "/1.0/storage-pools/{pool}/volumes/{type}"};
  return r.method == "GET" && r.way &&
         std::find(lists.begin(), lists.end(), r.way->row->path) != lists.end();
}

}  // namespace

response api::handle_known(request& r) {
  tell_of(r);
  const auto& who = *r.principal;
  // A member passes on for a client that this one may not have heard of yet.
  if (who.may == access::none && is_of_member(r)) {
    response answer;
    answer.later = [this, kept = r.shared_from_this()](const deliver& give) {
      node_.begin_read(node::freshness::strict, [=, this](const result<node::node::staleness>&) {
        give([=, this]() -> response {
          if (auto no = refused(*kept, authenticate(*kept))) return *std::move(no);
          return dispatch(*kept);
        });
      });
    };
    return answer;
  }
  if (auto no = refused(r, who)) return *std::move(no);
  if (r.asks("all-projects") && !r.parameter("project").empty() && is_of_one_or_all(r))
    return error(400, "Cannot specify a project when requesting all projects");
  return dispatch(r);
}

bool api::is_quick(request& r) const {
  routes_.look_up(r);
  const auto token = logins_->identify(r);
  r.must_not_block =
      !r.query.contains("target") && r.way && r.way->how == pace::quick &&
      !may_set_raw_lxc(r.body) && !(token && token->needs_provider) &&
      (is_local_administrator(r) || !has_scriptlet_route(server_config_now()) || is_of_member(r));
  return r.must_not_block;
}

namespace {

/// What a member answers whose state is wrong: whatever shows nothing of the state.
bool needs_no_state(const request& r) {
  const auto& s = r.segments;
  if (s.size() == 1) return s[0] == "healthz" || s[0] == "readyz";
  return s.size() == 2 && s[0] == "internal" &&
         (s[1] == "status" || s[1] == "ready" || s[1] == "knock");
}

/// Returns whether another member asks for this member's part of the status. That report is how the
/// others learn of a damaged Raft log while there is no quorum.
bool asks_for_member_report(const request& r) { return r.path == "/internal/calls/ReportMember"; }

}  // namespace

std::optional<response> api::answer_former_member(const request& r, member_id id) const {
  node::note_former_contact(node_, id);
  if (r.header(node::elsewhere_header).empty() || node_.barred()) return std::nullopt;
  response out;
  out.content_type = "text/plain";
  out.headers[node::elsewhere_header] = "1";
  out.body = node::instances_elsewhere(*node_.local_view(), id);
  return out;
}

/// What a server hears that was taken out of the cluster and says which member it was.
std::optional<response> api::told_removed(const request& r) const {
  const auto id = r.header("x-muster-member");
  if (id.empty() || id.size() > 18 || id.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  const auto notice = node_.notice_for(r.peer.fingerprint, {std::stoull(id)});
  if (!notice) return std::nullopt;
  if (auto answer = answer_former_member(r, {std::stoull(id)})) return answer;
  response out;
  out.status = 410;
  out.content_type = "text/plain";
  out.headers["X-Muster-Removed"] = notice->forced ? "forced" : "empty";
  out.body = notice->text;
  return out;
}

response api::dispatch(request& r) {
  if (const auto why = node_.barred(); why && !needs_no_state(r))
    if (!asks_for_member_report(r) || !node_.why_damaged()) return error(*why);
  if (auto forwarded = forwarded_to_target(r)) return *std::move(forwarded);
  if (r.principal->roles && r.way && r.way->row->needs == access_role::operator_role &&
      r.body.find("\"(masked)\"") != std::string::npos)
    return error(400,
                 "Cannot store the value \"(masked)\": it stands for a secret that your role "
                 "cannot read. Set the real value, or leave the key out");
  if (auto good = check_fields(r); !good) return error(good.error());
  return dispatch_and_tell(r);
}

/// `?target=` on routes that mean one member's own data. Elsewhere it is looked at by the route, or
/// accepted and ignored: the stock client sends it with everything.
std::optional<response> api::forwarded_to_target(const request& r) {
  const auto target = r.parameter("target");
  if (target.empty() || r.segments.size() > 2 || target.starts_with("@")) return std::nullopt;
  const bool is_own = r.segments.size() == 1 || r.segments[1] == "resources" ||
                      (r.segments[1] == "metrics" && r.method == "GET");
  if (!is_own || r.segments[0] != "1.0") return std::nullopt;
  auto state = node_.read(node::freshness::usual);
  if (!state) return error(state.error());
  const auto m = state->state->by_name<member>({}, target);
  if (!m) return error(404, "Cluster member not found");
  if (m->id() == node_.self()) return std::nullopt;
  return forward(r, *m);
}

response api::forward(const request& r, const member& to, clock::duration within) {
  if (r.header("user-agent") == rpc::forwarded_mark && is_of_member(r))
    return error(
        500,
        "the request was forwarded twice: members disagree about which of them should handle it");
  const auto deadline = clock::now() + within;
  auto way = node_.way_to(to, clock::now() + limits::dial_deadline);
  if (!way) return error(rpc::unreachable(to.name, way.error()));
  tls::http_request ask;
  ask.method = r.method;
  ask.target = r.target;
  ask.body = r.body;
  ask.headers = rpc::forwarded_headers({requestor_of(r), r.trace});
  for (const char* name :
       {"content-type", "if-match", "accept", "x-incus-attributes", "x-incus-timestamp"})
    if (const auto value = r.header(name); !value.empty()) ask.headers[name] = value;
  const rpc::liveness_guard there(peers().liveness(), to.id(), [&way] { way->give_up(); });
  auto answer = way->ask(ask, {deadline, limits::answer_bytes_max, {}});
  if (!answer && !online().contains(to.id()))
    return r.method == "GET"
               ? error(503, "Cluster member \"" + to.name + "\" is offline")
               : error(504, "Cluster member \"" + to.name +
                                "\" went offline during the request: the request may have taken "
                                "effect; check the result before you retry");
  if (!answer) return error(answer.error());
  response out;
  out.status = answer->status;
  out.body = std::move(answer->body);
  for (const char* name :
       {"Location", "ETag", "Retry-After", "Content-Disposition", "Content-Range", "Accept-Ranges",
        "Last-Modified", "X-Content-Type-Options", "X-Muster-Stale", "X-Muster-Project",
        "X-Incus-Type", "X-Incus-attributes", "X-Incus-timestamp"})
    if (const auto at = answer->headers.find(text_rules::lower(name)); at != answer->headers.end())
      out.headers[name] = at->second;
  if (const auto type = answer->headers.find("content-type"); type != answer->headers.end())
    out.content_type = type->second;
  return out;
}

response api::ask_of_operation(const request& r, const member& where) {
  node_.hear_others();  // who asks waits for its end
  auto answer = forward(r, where);
  // Its member says whose it is: a client may see operations of other projects than it names.
  if (const auto said = answer.headers.extract("X-Muster-Project"); !said.empty())
    if (const auto project = percent_decode(said.mapped(), false); project && !project->empty())
      if (const auto body = json_object::parse(answer.body))
        with_.expect_end(operation_in(*body, project->substr(1)));
  // Without Retry-After it is the operation that has failed, and the member says so.
  if (answer.status != 503 || !answer.headers.contains("Retry-After")) return answer;
  return error(503, "Cluster member \"" + where.name +
                        "\" runs the operation and is offline: the operation may have taken "
                        "effect; check the result before you retry");
}

// --- reading and writing

handler api::reading(state_handler h) {
  return [this, h = std::move(h)](const request& asked, const captures&) -> response {
    response answer;
    answer.later = [this, h, r = asked.keep()](const deliver& give) {
      node_.begin_read(wanted_of(*r), [=, this](const result<node::node::staleness>& how) {
        give([=, this]() -> response {
          if (!how) return error(how.error());
          auto made = h(*r, r->found, *node_.local_view());
          if (*how) made.headers["X-Muster-Stale"] = std::to_string(**how);
          return made;
        });
      });
    };
    return answer;
  };
}

std::string api::project_asked(const request& r) {
  auto name = r.parameter("project");
  return name.empty() ? std::string(default_project) : name;
}

project_id api::project_of(const state_view& s, const request& r, std::string_view feature) {
  const auto asked = s.find(table::project, {}, project_asked(r));
  return asked ? home_of(s, {asked->value}, feature) : project_id{};
}

response api::submitted(const request& r, command_body body) {
  response answer;
  answer.later = [this, r = r.keep(), body = std::move(body)](const deliver& give) mutable {
    node_.begin_write(std::move(body), requestor_of(*r), r->trace,
                      r->arrived + limits::write_deadline, [give](const result<outcome>& done) {
                        give([=] { return done ? empty_sync() : error(done.error()); });
                      });
  };
  return answer;
}

response api::changing(const request& r, changer how, bool trusts_local) {
  return trusts_local ? try_change(r.keep(), std::move(how), false)
                      : change_again(r.keep(), std::move(how));
}

failure api::kept_changing() {
  return fail(errc::busy,
              "the object kept being modified concurrently; nothing was changed, try again");
}

response api::try_change(std::shared_ptr<const request> r, changer how, bool is_current) {
  auto wanted = how(*r, *node_.local_view());
  if (wanted.answer)
    return is_current ? *std::move(wanted.answer) : change_again(std::move(r), std::move(how));
  response answer;
  answer.later = [this, r, how = std::move(how), is_current, done = std::move(wanted.done),
                  body = *std::move(wanted.body)](const deliver& give) mutable {
    node_.begin_write(
        std::move(body), requestor_of(*r), r->trace, r->arrived + limits::write_deadline,
        [=, this, how = std::move(how), done = std::move(done)](result<outcome> what) mutable {
          if (what) return give([done = std::move(done)] { return done; });
          give([=, this, what = std::move(what), how = std::move(how)]() -> response {
            const auto code = what.error().code;
            const bool was_old = code == errc::changed || (!is_current && code == errc::not_found);
            if (!was_old || (is_current && !r->header("if-match").empty()))
              return error(what.error());
            if (clock::now() > r->arrived + limits::write_deadline / 2)
              return error(kept_changing());
            return change_again(r, how);
          });
        });
  };
  return answer;
}

response api::change_again(std::shared_ptr<const request> r, changer how) {
  response answer;
  answer.later = [this, r = std::move(r), how = std::move(how)](const deliver& give) {
    node_.begin_read(node::freshness::strict,
                     [=, this](const result<node::node::staleness>& readable) {
                       give([=, this]() -> response {
                         if (!readable) return error(readable.error());
                         return try_change(r, how, true);
                       });
                     });
  };
  return answer;
}

std::optional<response> api::passed_to_owner(const request& r, const state_view& s,
                                             const instance& row) {
  if (row.owner == node_.self()) {
    // A change of the state is an operation, which holds no HTTP worker while it waits.
    const bool changes_state = r.method == "PUT" && r.segments.back() == "state";
    const auto stalled =
        changes_state ? std::nullopt : drivers().processes->stalled_pool_of(row.head.id);
    if (!stalled) return std::nullopt;
    return error(503, "The storage pool \"" + *stalled + "\" of the instance does not answer on " +
                          node_.name() + ": check its disks and the kernel log");
  }
  const auto owner = s.row<member>({}, {row.owner.value});
  if (!owner)
    return error(503, "the cluster member that hosts the instance is not known to this member yet");
  return forward(r, *owner);
}

response api::start_operation(node::operation what,
                              std::function<status(node::operations::handle&)> work_of_it,
                              std::function<void()> on_cancel) {
  return begun(work().begin(std::move(what), std::move(work_of_it), std::move(on_cancel)));
}

response api::begun(const result<node::operation>& o) {
  if (!o) return error(o.error());
  auto answer = async(o->uuid, render::operation(*o, true));
  if (!o->project.empty()) answer.headers["Location"] += "?project=" + percent_encode(o->project);
  return answer;
}

response api::change_everywhere(const request& r, const changer& how) {
  for (;;) {
    auto state = node_.read(node::freshness::strict);
    if (!state) return error(state.error());
    auto wanted = how(r, *state->state);
    if (wanted.answer) return *std::move(wanted.answer);
    state->state.reset();
    auto done = submit(r, *std::move(wanted.body));
    if (!done && done.error().code == errc::changed && r.header("if-match").empty()) {
      if (clock::now() < r.arrived + limits::write_deadline / 2) continue;
      return error(kept_changing());
    }
    if (!done) return error(done.error());
    work().wait_until_replicated();
    return std::move(wanted.done);
  }
}

}  // namespace muster::http
