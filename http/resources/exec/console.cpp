#include "actors/node/node.hpp"
#include "actors/workflows/sessions/exec_session.hpp"
#include "http/resources/files/logs.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/screens.hpp"
#include "http/resources/resources.hpp"
#include "schemas/applications.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/output_log.hpp"
#include "storage/threads/waits.hpp"

#include <chrono>
#include <future>

/// The routes for instance consoles: the interactive terminal and the console log.
namespace muster::http {

namespace {

constexpr const char* console_instance_missing = "Instance not found";
constexpr const char* no_screen = "VGA console is only supported by virtual machines";
constexpr const char* showing = "Showing console";
constexpr auto disconnect_timeout = std::chrono::seconds(5);

std::string channels_json(const workflows::exec_session& of) {
  json_writer w;
  w.begin_object().key("fds").begin_object();
  for (const auto& [name, secret] : of.secrets()) w.field(name, secret);
  return w.end_object().end_object().take();
}

bool is_open_console(const node::operation& o, const std::string& instance) {
  const auto of = o.resources.find("instances");
  return !o.has_ended() && o.description == showing && of != o.resources.end() &&
         of->second == std::vector{instance};
}

/// Waits until a console that was just opened receives output. `incus launch --console` then reads
/// the log, and would miss what the instance writes in between.
void wait_until_console_attached(api& a, const std::string& instance) {
  const auto deadline = clock::now() + std::chrono::seconds(10);
  for (const auto& o : a.server().ops().list())
    while (is_open_console(o, instance) && clock::now() < deadline) {
      const auto session = a.execs().get(o.uuid);
      if (!session || !session->is_attaching()) break;
      storage::pause(std::chrono::milliseconds(5), "a client to attach to the console");
    }
}

/// Ensures that no other client uses the instance's console, which allows one client at a time.
/// @param by_force whether to disconnect the current client instead of failing
status take_over_console(api& a, const std::string& instance, bool by_force) {
  auto& all = a.server().ops();
  for (const auto& o : all.list()) {
    if (!is_open_console(o, instance)) continue;
    if (!by_force)
      return fail(errc::bad_request,
                  "This console is already connected. Force is required to take it over.");
    if (const auto session = a.execs().get(o.uuid)) session->hang_up();
    const auto end = std::make_shared<std::promise<void>>();
    auto ended = end->get_future();
    const auto waiter = all.when_ended(o.uuid, [end](const node::operation&) { end->set_value(); });
    if (!waiter || ended.wait_for(disconnect_timeout) == std::future_status::ready) continue;
    all.forget(o.uuid, *waiter);
    return fail(errc::busy, "The console is still connected: try again");
  }
  return ok();
}

response begin_console(api& a, const request& r, const state_view& s, const instance& i,
                       const json_object& body) {
  const auto columns = static_cast<unsigned>(body.number("width"));
  const auto rows = static_cast<unsigned>(body.number("height"));
  const auto session = std::make_shared<workflows::exec_session>(true);
  auto o = a.new_operation(showing, project_name(s, i.head.project));
  const auto url = instance_json::url(s, i);
  if (auto free = take_over_console(a, url, body.flag("force")); !free) return error(free.error());
  o.resources = {{"containers", {url}}, {"instances", {url}}};
  o.kind = node::op_class::websocket;
  o.who = api::requestor_of(r);
  o.is_exec = true;
  o.metadata_json = "{}";
  o.private_json = channels_json(*session);
  const auto uuid = o.uuid;
  a.execs().put(uuid, session);
  auto answer = a.start_operation(
      std::move(o),
      [&a, session, columns, rows,
       c = instances::container_of(s, i, a.server().data_dir())](node::operations::handle& h) {
        instances::exec_spec what;
        what.with_terminal = what.is_console = true;
        const auto code = session->run(a.drivers(), c, what, columns, rows);
        a.execs().erase(h.uuid());
        return code ? ok() : status(code.error());
      });
  if (answer.status != 202) a.execs().erase(uuid);
  return answer;
}

response open_console(api& a, const request& r) {
  const auto body = json_object::parse(r.body.empty() ? "{}" : r.body);
  if (!body) return error(body.error());
  const auto type = body->text("type").empty() ? r.parameter("type") : body->text("type");
  if (type != "console" && type != "vga" && !type.empty())
    return error(400, "Unknown console type \"" + type + "\"");
  return at_owner(a, r, console_instance_missing, [&](const state_view& s, const instance& i) {
    if (type == "vga" && !is_machine(i)) return error(400, no_screen);
    if (i.wanted == power::frozen) return error(400, "Instance is frozen");
    if (a.drivers().processes->pid_of(i.head.id) == 0) return error(400, "Instance is not running");
    if (type == "vga") return show_screen(a, r, s, i);
    return begin_console(a, r, s, i, *body);
  });
}

response show_log(api& a, const request& r) {
  return at_owner(a, r, console_instance_missing, [&](const state_view& s, const instance& i) {
    if (r.parameter("type") == "vga") {
      if (!is_machine(i)) return error(400, no_screen);
      if (a.drivers().processes->pid_of(i.head.id) == 0)
        return error(400, "Instance is not running");
      return show_screenshot(a, i);
    }
    wait_until_console_attached(a, instance_json::url(s, i));
    response out;
    out.content_type = "application/octet-stream";
    out.body =
        log_of(a, i, console_log_before).value_or("") + log_of(a, i, console_log).value_or("");
    return out;
  });
}

response clear_console_log(api& a, const request& r) {
  return at_owner(a, r, console_instance_missing, [&](const state_view&, const instance& i) {
    for (const char* file : {console_log_before, console_log}) clear_log(a, i, file);
    if (!is_application(i.config)) return empty_sync();
    return answer_of(
        instances::clear_output(instances::container_directory(a.server().data_dir(), i.head.id)));
  });
}

}  // namespace

void add_console_routes(router& routes, api& a) {
  constexpr const char* console = "/1.0/instances/{name}/console";
  routes.add("POST", console,
             [&a](const request& r, const captures&) { return open_console(a, r); });
  routes.add("GET", console, [&a](const request& r, const captures&) { return show_log(a, r); });
  routes.add("DELETE", console,
             [&a](const request& r, const captures&) { return clear_console_log(a, r); });
}

}  // namespace muster::http
