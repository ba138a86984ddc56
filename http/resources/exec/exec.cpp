#include "actors/host/qemu/agent_calls.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/rpc/forwarding.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/workflows/migration/connections.hpp"
#include "actors/workflows/sessions/exec_recorded.hpp"
#include "actors/workflows/sessions/exec_session.hpp"
#include "http/message/send_file.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/screens.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/streamed_response.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"

#include <algorithm>

namespace muster::http {

namespace {

/// Returns whether this is the first use of the operation's control secret.
bool take_control_secret(api& a, const std::string& uuid, const std::string& secret) {
  auto& unused = a.streams().unused_control_secrets;
  return unused.find(uuid) == secret && unused.erase(uuid);
}

constexpr unsigned id_max = 0xfffffffe;  // -1 means "as it is"

struct exec_request {
  instances::exec_spec what;
  bool is_interactive = false;
  bool with_websockets = false;
  bool is_recorded = false;
  unsigned columns = 0;
  unsigned rows = 0;
};

/// What a zero byte would cut off, or what is no variable.
status check_words(const instances::exec_spec& what) {
  const auto has_zero = [](const std::string& text) {
    return text.find('\0') != std::string::npos;
  };
  bool bad = has_zero(what.cwd) || std::any_of(what.command.begin(), what.command.end(), has_zero);
  for (const auto& [key, value] : what.environment)
    bad = bad || key.empty() || key.find('=') != std::string::npos || has_zero(key) ||
          has_zero(value);
  return bad ? status(fail(errc::bad_request,
                           "an argument or environment variable of the command is invalid"))
             : ok();
}

/// As Incus: only root has a home that is known.
void complete(instances::exec_spec& what, const instance& in) {
  auto& all = what.environment;
  all.try_emplace("PATH", instances::vms::default_path);
  if (what.uid == 0) {
    all.try_emplace("HOME", "/root");
    all.try_emplace("USER", "root");
  }
  all.try_emplace("LANG", "C.UTF-8");
  if (!is_machine(in)) all.try_emplace("container", "lxc");
  if (!what.cwd.empty()) return;
  const auto home = all.find("HOME");
  what.cwd = home == all.end() ? "/" : home->second;
}

result<exec_request> read_request(const json_object& body) {
  exec_request e;
  e.what.command = body.list("command").value_or(std::vector<std::string>{});
  e.what.environment = body.map("environment").value_or(string_map{});
  e.what.cwd = body.text("cwd");
  const auto uid = body.number("user");
  const auto gid = body.number("group");
  if (uid < 0 || gid < 0 || uid > id_max || gid > id_max)
    return fail(errc::bad_request, "a user or group is out of range");
  e.what.uid = static_cast<unsigned>(uid);
  e.what.gid = static_cast<unsigned>(gid);
  e.is_interactive = body.flag("interactive");
  e.with_websockets = body.flag("wait-for-websocket");
  e.is_recorded = body.flag("record-output");
  e.what.with_terminal = e.is_interactive && e.with_websockets;
  e.columns = static_cast<unsigned>(body.number("width"));
  e.rows = static_cast<unsigned>(body.number("height"));
  if (auto good = body.good(); !good) return good.error();
  if (e.what.command.empty()) return fail(errc::bad_request, "No command provided");
  if (e.is_interactive && !e.with_websockets)
    return fail(errc::bad_request, "an interactive command needs wait-for-websocket");
  if (auto good = check_words(e.what); !good) return good.error();
  return e;
}

std::string output_directory(api& a, const instance& i) {
  return a.server().data_dir() + paths::logs + "/" + instances::container_name(i.head.id) +
         "/exec-output";
}

std::string result_json(const instance& i, const std::vector<std::string>& files, int code) {
  json_writer w;
  w.begin_object();
  if (!files.empty()) {
    w.key("output").begin_object();
    for (std::size_t n = 0; n < files.size(); ++n)
      w.field(std::to_string(n + 1), "/1.0/instances/" + i.name + "/logs/exec-output/" + files[n]);
    w.end_object();
  }
  return w.field("return", code).end_object().take();
}

/// Output goes to files, or nowhere.
status run_alone(api& a, const instance& i, const instances::container& c, const exec_request& e,
                 node::operations::handle& h) {
  if (!e.is_recorded) {
    auto helper = a.drivers().runtime_of(c).exec(c, e.what, {});
    if (!helper) return helper.error();
    h.set_metadata(result_json(i, {}, host::wait_for_end(*helper)));
    return ok();
  }
  const auto directory = output_directory(a, i);
  const std::vector<std::string> files{"exec_" + h.uuid() + ".stdout",
                                       "exec_" + h.uuid() + ".stderr"};
  const auto in = a.server().local_view()->row<project>({}, {i.head.project.value});
  auto code = workflows::exec_recorded(a.drivers(), c, e.what, directory, files,
                                       in && state::is_restricted(*in));
  if (!code) return code.error();
  h.set_metadata(result_json(i, files, *code));
  return ok();
}

/// With the secrets for whoever asked; else without.
std::string channels_json(const workflows::exec_session* secrets_of, const exec_request& e,
                          std::optional<int> code) {
  json_writer w;
  w.begin_object().field("command", e.what.command).field("environment", e.what.environment);
  if (secrets_of) {
    w.key("fds").begin_object();
    for (const auto& [name, secret] : secrets_of->secrets()) w.field(name, secret);
    w.end_object();
  }
  w.field("interactive", e.is_interactive);
  if (code) w.field("return", *code);
  return w.end_object().take();
}

response begin_session(api& a, node::operation o, const instances::container& c,
                       const exec_request& e) {
  auto session = std::make_shared<workflows::exec_session>(e.is_interactive);
  o.kind = node::op_class::websocket;
  o.metadata_json = channels_json(nullptr, e, std::nullopt);
  o.private_json = channels_json(session.get(), e, std::nullopt);
  const auto uuid = o.uuid;
  a.execs().put(uuid, session);
  a.streams().unused_control_secrets.put(uuid, session->secrets().at("control"));
  auto answer =
      a.start_operation(std::move(o), [&a, session, c, e](node::operations::handle& h) -> status {
        auto code = session->run(a.drivers(), c, e.what, e.columns, e.rows);
        a.execs().erase(h.uuid());
        if (!code) a.streams().unused_control_secrets.erase(h.uuid());
        if (!code) return code.error();
        h.set_metadata(channels_json(nullptr, e, *code));
        return session->check_streams(*code);
      });
  if (answer.status != 202) a.execs().erase(uuid);
  return answer;
}

response start_exec(api& a, const request& r, const std::string& name) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  auto asked = read_request(*body);
  if (!asked) return error(asked.error());
  auto state = a.server().read(node::freshness::usual);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), name);
  if (!i) return error(404, "Instance not found");
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  // Its status may be that of a moment in which its files are copied.
  if (i->wanted == power::frozen) return error(400, "Instance is frozen");
  if (a.drivers().processes->pid_of(i->head.id) == 0) return error(400, "Instance is not running");
  const auto c = instances::container_of(s, *i, a.server().data_dir());
  if (c.is_machine())
    if (auto there = instances::vms::check_agent(c); !there) return error(there.error());
  if (!c.is_machine() && !a.drivers().runtime_of(c).has_devices(
                             c))  // the command shall see what was changed before it
    (void)a.order(r, key_of(*i), instances::orders::apply_devices{}).ok();
  constexpr std::string_view prefix = "environment.";
  for (const auto& [key, value] : c.config)
    if (key.starts_with(prefix))
      asked->what.environment.try_emplace(key.substr(prefix.size()), value);
  complete(asked->what, *i);
  auto o = a.new_operation("Executing command", project_name(s, i->head.project));
  const auto url = instance_json::url(s, *i);
  o.resources = {{"containers", {url}}, {"instances", {url}}};
  o.who = api::requestor_of(r);
  o.is_exec = true;
  if (asked->with_websockets) return begin_session(a, std::move(o), c, *asked);
  return a.start_operation(std::move(o), [&a, i = *i, c, e = *asked](node::operations::handle& h) {
    return run_alone(a, i, c, e, h);
  });
}

// --- recorded output

response recorded_output(api& a, const request& r, const state_view& s, const captures& c) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), c.at("name"));
  if (!i) return error(404, "Instance not found");
  const auto file = c.find("file");
  if (file != c.end() && r.method == "GET" && i->owner != a.server().self())
    return forward_for_stream(a, r, i->owner);
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  const auto directory = output_directory(a, *i);
  if (file == c.end()) {
    json_writer w;
    w.begin_array();
    for (const auto& name : workflows::list_recorded_output(directory))
      w.value("/1.0/instances/" + i->name + "/logs/exec-output/" + name);
    return sync(w.end_array().take());
  }
  if (r.method == "DELETE")
    return workflows::delete_recorded_output(directory, file->second) ? empty_sync()
                                                                      : error(404, "not found");
  const auto path = workflows::recorded_output_path(directory, file->second);
  return path ? send_file(r, *path) : error(404, "not found");
}

}  // namespace

/// The WebSocket of a command: here, or passed through to the member the operation lives on. The
/// secret alone opens nothing: it may have been seen. Those by which instances go to other servers
/// are for whoever has the secret: another server has no certificate here.
upgrade_answer api::open_operation(const request& r) {
  upgrade_answer answer;
  const auto& uuid = r.segments[2];
  if (const auto both = work().open_migrations().get(uuid)) {
    auto name = both->claim(r.parameter("secret"));
    if (name)
      answer.take_stream = [both, name = *name](std::shared_ptr<tls::stream> stream) {
        both->add_connection(name, std::move(stream));
      };
    else
      answer.refusal = error(name.error());
    return answer;
  }
  if (auto session = execs_->get(uuid)) {
    const auto o = node_.ops().get(uuid);
    if (!o || !caller_of(r).sees(o->project) || !is_of_same(o->who, r)) {
      answer.refusal = error(403, "not authorized");
      return answer;
    }
    take_control_secret(*this, uuid, r.parameter("secret"));
    auto channel_name = session->claim(r.parameter("secret"));
    if (channel_name)
      answer.take_websocket = [session, name = *channel_name,
                               is_strict = is_of_member(r) && members_announce_ends()](
                                  const std::shared_ptr<websocket>& socket) {
        if (is_strict) socket->require_close_notify();
        session->attach(name, socket);
      };
    else
      answer.refusal = error(channel_name.error());
    return answer;
  }
  if (take_control_secret(*this, uuid, r.parameter("secret"))) {
    answer.take_websocket = [](const std::shared_ptr<websocket>& socket) { socket->close(); };
    return answer;
  }
  if (auto screen = open_screen(*this, r)) return *std::move(screen);
  const auto at = node::member_of_uuid(uuid);
  const auto m = local_member(at);
  if (!m || at == node_.self() || is_of_member(r)) {
    answer.refusal = error(404, "Operation not found");
    return answer;
  }
  answer.refusal = relay_refusal();
  if (answer.refusal) return answer;
  auto stream = node_.dial_member(m->address, m->fingerprint, clock::now() + limits::dial_deadline);
  if (!stream) {
    answer.refusal = error(rpc::unreachable(m->name, stream.error()));
    return answer;
  }
  tls::http_request ask;
  ask.target = r.target;
  ask.headers = rpc::forwarded_headers(for_whom(r));
  ask.headers["Sec-WebSocket-Key"] = r.header("sec-websocket-key");
  ask.headers["Sec-WebSocket-Version"] = "13";
  if (auto up = tls::upgrade(**stream, ask, "websocket", clock::now() + limits::dial_deadline);
      !up) {
    answer.refusal = error(up.error());
    return answer;
  }
  if (members_announce_ends()) (*stream)->require_close_notify();
  answer.take_stream = [this, there = *stream,
                        of = session_of(r)](std::shared_ptr<tls::stream> here) {
    splices_.join(std::move(here), there, of);
  };
  return answer;
}

bool api::members_announce_ends() const {
  return node_.local_view()->cluster_level() >= levels::seventh;
}

std::optional<response> api::relay_refusal() const {
  if (splices_.pairs() < link::pump::pairs_max) return std::nullopt;
  return error(503, "This member has reached its limit of " +
                        std::to_string(link::pump::pairs_max) +
                        " relayed streams: close some, or connect to another member");
}

std::optional<member> api::local_member(member_id id) const {
  return node_.local_view()->row<member>({}, {id.value});
}

void add_exec_routes(router& routes, api& a) {
  routes.add("POST", "/1.0/instances/{name}/exec",
             [&a](const request& r, const captures& c) { return start_exec(a, r, c.at("name")); });
  const auto output = a.reading([&a](const request& r, const captures& c, const state_view& s) {
    return recorded_output(a, r, s, c);
  });
  routes.add("GET", "/1.0/instances/{name}/logs/exec-output", output);
  routes.add("GET", "/1.0/instances/{name}/logs/exec-output/{file}", output);
  routes.add("DELETE", "/1.0/instances/{name}/logs/exec-output/{file}", output);
}

}  // namespace muster::http
