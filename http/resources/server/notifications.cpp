#include "actors/state/commands/notifications.hpp"

#include "actors/notifications/backlog.hpp"
#include "actors/notifications/transports.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "actors/rpc/parallel.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::http {

namespace {

/// Sends a sample to one target, and returns the outcome and the target's backlog as JSON.
std::string test_target(node::local_member& server, const state_view& s, const std::string& name) {
  const auto target = notifications::parse_target(reconcile::cluster_config(s), name);
  const auto sent = target ? notifications::send_sample(*target, server.name()) : target.error();
  const bool notifies = target && target->wants("warning");
  const auto cursor = s.by_name<delivery_cursor>({}, name);
  const auto waiting =
      notifies && cursor ? notifications::backlog_of(s, *cursor) : notifications::backlog{};
  // A repaired target may have nothing else to receive that would resolve its warning.
  if (sent && cursor && waiting.count == 0)
    reconcile::track_warning(server, warning_type::target_failing, ok(), key_of(*cursor));
  const auto now_ms = wall_ms();
  json_writer w;
  w.begin_object().field("name", name).field("error", sent ? "" : sent.error().detail);
  w.field("notifies", notifies).key("backlog").begin_object().field("count", waiting.count);
  w.field("oldest_seconds", (now_ms - std::min(now_ms, waiting.oldest_ms.value_or(now_ms))) / 1000);
  return w.field("last_error", waiting.last_error).end_object().end_object().take();
}

/// Sends a sample from this member to one or all logging targets, and returns each outcome.
response test_logging_targets(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto wanted = body->text("name");
  if (auto good = body->good(); !good) return error(good.error());
  const auto now = a.work().server().read(node::freshness::usual);
  if (!now) return error(now.error());
  const auto config = now->state->only<server_config>().value_or(server_config{}).config;
  std::vector<std::string> names;
  for (const auto& name : state::logging_target_names(config))
    if (wanted.empty() || name == wanted) names.push_back(name);
  if (names.empty())
    return error(404, (wanted.empty() ? "No logging target is configured"
                                      : "Logging target " + in_quotes(wanted) + " not found") +
                          ": see the server keys logging.NAME.target.*");
  std::vector<std::string> outcomes(names.size());
  rpc::run_in_parallel("test of logging targets", names.size(), notifications::targets_max, [&] {
    return
        [&](std::size_t i) { outcomes[i] = test_target(a.work().server(), *now->state, names[i]); };
  });
  json_writer w;
  w.begin_object().key("targets").begin_array();
  for (const auto& one : outcomes) w.raw(one);
  return sync(w.end_array().end_object().take());
}

}  // namespace

void add_notification_routes(router& routes, api& a) {
  routes.add("POST", "/1.0/notifications/test",
             [&a](const request& r, const captures&) { return test_logging_targets(a, r); });
}

}  // namespace muster::http
