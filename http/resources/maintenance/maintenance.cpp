#include "actors/maintenance/plan_changes.hpp"
#include "actors/maintenance/planned_outages.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "http/message/envelope.hpp"
#include "http/resources/failover/selection.hpp"
#include "http/resources/maintenance/plan_json.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

/// The routes of `muster maintain`, `muster failover` and `muster shutdown --cluster`.
namespace muster::http {

namespace {

response plan_response(const state_view& s, const maintenance_plan& plan) {
  json_writer w;
  write_plan_progress(w.begin_object(), s, plan);
  w.field("command", plan.command)
      .field("reboot", plan.reboots)
      .field("reboot_command", plan.reboot_command);
  return sync(w.field("timeout", plan.timeout_s).field("output", plan.output).end_object().take());
}

bool is_valid_argv(const std::vector<std::string>& words) {
  constexpr std::size_t bytes_max = 16U << 10;
  std::string joined;
  for (const auto& word : words) joined += word + " ";
  return !words.empty() && !words.front().empty() && joined.size() <= bytes_max &&
         joined.find('\0') == std::string::npos;
}

result<maintenance_plan> requested_plan(const state_view& s, const json_object& body) {
  constexpr std::int64_t timeout_s_max = 86'400;
  maintenance_plan plan{.uuid = node::random_hex(16), .reboots = body.flag("reboot")};
  plan.command = body.list("command").value_or(std::vector<std::string>{});
  plan.reboot_command =
      body.list("reboot_command").value_or(std::vector<std::string>{"systemctl", "reboot"});
  const auto names = body.list("members").value_or(std::vector<std::string>{});
  const auto timeout_s = body.number("timeout", 1800);
  MUSTER_TRY(body.good());
  if (!s.only<cluster>().value_or(cluster{}).enabled)
    return fail(errc::bad_request, "This server is not clustered");
  MUSTER_TRY(require_current_level(s, "start rolling maintenance"));
  if (plan.command.empty() && !plan.reboots)
    return fail(errc::bad_request, "Maintenance needs a command, a reboot or both");
  if ((!plan.command.empty() && !is_valid_argv(plan.command)) ||
      ((plan.reboots || !plan.reboot_command.empty()) && !is_valid_argv(plan.reboot_command)))
    return fail(errc::bad_request,
                "Invalid command: name a program, and use at most 16 KiB without NUL bytes");
  if (timeout_s < 1 || timeout_s > timeout_s_max)
    return fail(errc::bad_request, "Invalid timeout: use 1 to 86400 seconds");
  plan.timeout_s = static_cast<std::uint64_t>(timeout_s);
  return maintenance::new_plan(s, std::move(plan), names);
}

api::change change_maintenance(const request& r, const state_view& s) {
  const auto body = json_object::parse(r.body);
  const auto plan = !body                ? body.error()
                    : r.method == "POST" ? requested_plan(s, *body)
                                         : maintenance::apply_action(s, body->text("action"));
  if (!plan) return error(plan.error());
  return {store_progress{*plan}, plan_response(s, *plan)};
}

response resume_failover(api& a, const request& r) {
  const auto notes = maintenance::resume_failover(a.work(), a.for_whom(r));
  if (!notes) return error(notes.error());
  return sync(json_writer().begin_object().field("warnings", *notes).end_object().take());
}

response change_failover(api& a, const request& r) {
  constexpr std::int64_t duration_s_default = 3600;
  constexpr std::int64_t duration_s_max = 604'800;
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const bool suspends = body->flag("suspended");
  if (!body->has("suspended") || !body->good())
    return error(400, "The field \"suspended\" must be true or false");
  const auto duration_s = body->number("duration", duration_s_default);
  if (!body->good() || duration_s < 1 || duration_s > duration_s_max ||
      (!suspends && body->has("duration")))
    return error(400, "Invalid duration: a suspension lasts for 1 to 604800 seconds");
  if (!suspends) return resume_failover(a, r);
  const auto s = a.server().local_view();
  if (auto may = require_current_level(*s, "suspend failover"); !may) return error(may.error());
  std::optional<std::uint64_t> end_ms;
  if (supports(*s, feature::planned_stops))
    end_ms = (wall_ms() / 1000 + 1 + static_cast<std::uint64_t>(duration_s)) * 1000;
  else if (body->has("duration"))
    return error(400, "Cannot limit the suspension: upgrade all cluster members first");
  const auto done = maintenance::suspend_failover(a.work(), a.calls(), a.for_whom(r), end_ms);
  if (!done) return error(done.error());
  const auto until = end_ms ? fence::utc_time_text(*end_ms) : "";
  return sync(json_writer().begin_object().field("until", until).end_object().take());
}

}  // namespace

void add_maintenance_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/cluster/maintenance",
             a.reading([](const request&, const captures&, const state_view& s) {
               const auto plan = s.only<maintenance_plan>();
               return plan ? plan_response(s, *plan)
                           : error(404, "The cluster has no maintenance plan");
             }));
  for (const char* method : {"POST", "PATCH"})
    routes.add(method, "/1.0/cluster/maintenance", [&a](const request& r, const captures&) {
      return a.changing(r, change_maintenance, false);
    });
  routes.add("PUT", "/1.0/cluster/failover",
             [&a](const request& r, const captures&) { return change_failover(a, r); });
  routes.add("PUT", "/internal/cluster/shutdown", [&a](const request& r, const captures&) {
    // A stray request must not stop a cluster.
    if (json_at(r.body, "action") != "shutdown")
      return error(400, R"(The field "action" must be "shutdown")");
    auto done = require_current_level(*a.server().local_view(), "shut down the cluster");
    if (done)
      done = maintenance::shut_down_cluster(a.work(), a.calls(), {api::requestor_of(r), r.trace});
    return done ? empty_sync() : error(done.error());
  });
}

}  // namespace muster::http
