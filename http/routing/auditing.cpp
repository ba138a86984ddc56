#include "actors/audit/audit_trail.hpp"
#include "actors/events/event_hub.hpp"
#include "actors/events/event_log.hpp"
#include "actors/events/narration.hpp"
#include "actors/node/node.hpp"
#include "actors/notifications/notifier.hpp"
#include "actors/state/cluster/event_shares.hpp"
#include "http/routing/api.hpp"
#include "http/routing/audited_actions.hpp"
#include "http/routing/member_events.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/rate_limit.hpp"

/// Emits the events of requests that change no record.
namespace muster::http {

namespace {

/// Shortens a client's text for an event, and escapes the text unless it is a line of UTF-8.
std::string audited_text(std::string text) {
  constexpr std::size_t bytes_max = 512;
  text.resize(std::min(text.size(), bytes_max));
  return text_rules::is_line(text) ? text : percent_encode(text);
}

std::string request_line_of(const request& r) {
  const auto project = r.parameter("project");  // other parameters may be secrets
  return audited_text(r.method + " " + r.path + (project.empty() ? "" : "?project=" + project));
}

/// Logs a denied request that the history does not record. Anybody can send those, so only a few a
/// second are logged. Internal routes are left out: they refuse a member for a moment after its
/// join.
void log_denied_request(const request& r, const requestor& who) {
  constexpr int lines_per_second = 5;
  static storage::rate_limit lines(lines_per_second);
  static std::atomic<std::uint64_t> skipped = 0;
  if (r.path.starts_with("/internal/")) return;
  if (!lines.take()) {
    ++skipped;
    return;
  }
  const auto unlogged = skipped.exchange(0);
  log_line(log_part::http, log_level::info,
           "Request " + events::quoted_for_log(request_line_of(r)) + " denied; by " +
               events::describe_requestor(who) +
               (unlogged == 0 ? "" : " (" + std::to_string(unlogged) + " more were not logged)"));
}

bool keeps_audit_events(const state_view& s) { return supports(s, feature::audit_events); }

/// Clients poll logs and metadata, and anybody may download a public image.
bool is_routine_read(std::string_view action, const requestor& who) {
  if (action == "image-retrieved") return who.kind == principal_kind::untrusted;
  return action.ends_with("-retrieved") && !action.ends_with("-file-retrieved") &&
         !action.ends_with("-backup-retrieved");
}

/// Returns the project whose share of the history a denial uses. That is never another tenant's
/// project.
std::string project_charged_for(const request& r, const caller& asks) {
  const auto own = asks.roles ? asks.roles->projects_with(access_role::viewer) : asks.projects;
  if (std::ranges::count(own, api::project_asked(r)) != 0) return api::project_asked(r);
  return own.empty() ? "" : own.front();
}

}  // namespace

void api::tell(const request& r, const char* action, std::string source, string_map context) {
  muster::event e;
  e.head.created_ms = wall_ms();
  e.action = action;
  e.source = std::move(source);
  if (r.way->row->may != open_to::whole && r.way->row->may != open_to::token)
    e.project = project_asked(r);
  // These endpoints accept any project name, which must not place an event in a foreign project.
  if (r.way->row->may == open_to::bounded && !r.principal->sees(e.project))
    e.project = project_charged_for(r, *r.principal);
  if (!e.project.empty() && e.project != default_project)
    e.source += "?project=" + percent_encode(e.project);
  e.context = std::move(context);
  e.who = requestor_of(r);
  const auto view = node_.local_view();
  if (!is_routine_read(action, e.who) && keeps_audit_events(*view)) return with_.audit.record(e);
  const auto location = node_.is_clustered() ? node_.name() : "none";
  const auto as_json = [&] { return render::event(e, location); };
  events::log_event(e, location);
  with_.events.say({events::kind::lifecycle, e.project, 0}, as_json);
  with_.logging_targets.offer_lifecycle(e, as_json);
  send_to_members(node_, e, location);
}

/// For a forwarded request, the member that the client has asked emits the event.
void api::audit_success(const request& r) {
  const auto* const what = r.way && !is_of_member(r) ? audited_action_of(*r.way->row) : nullptr;
  if (!what) return;
  std::string source;
  for (std::size_t i = 0; i < what->about; ++i) source += "/" + percent_encode(r.segments[i]);
  string_map context;
  if (const auto file = r.parameter("path"); !file.empty()) context["file"] = audited_text(file);
  if (what->action == "instance-exec")  // the arguments may be secrets
    if (const auto body = json_object::parse(r.body))
      if (const auto command = body->list("command"); command && !command->empty())
        context["program"] = audited_text(command->front());
  tell(r, std::string(what->action).c_str(), std::move(source), std::move(context));
}

void api::audit_denial(const request& r, const caller& asks) const {
  if (is_of_member(r)) return;
  muster::event e;
  e.who = principal_of(r, asks);
  const auto view = node_.local_view();
  if ((!e.who.certificate_id && !asks.roles) || !keeps_audit_events(*view))
    return log_denied_request(r, e.who);
  e.head.created_ms = wall_ms();
  e.action = "request-denied";
  e.source = "/1.0";
  e.context = {{"request", request_line_of(r)}};
  e.share = state::event_share_of(*view, project_charged_for(r, asks));
  with_.audit.record_denial(e);
}

}  // namespace muster::http
