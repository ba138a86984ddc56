#include "actors/state/commands/notifications.hpp"

#include "actors/notifications/transports.hpp"
#include "actors/rpc/parallel.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::http {

namespace {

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
    return [&](std::size_t i) {
      const auto target = notifications::parse_target(config, names[i]);
      const auto sent =
          target ? notifications::send_sample(*target, a.work().server().name()) : target.error();
      outcomes[i] = json_writer()
                        .begin_object()
                        .field("name", names[i])
                        .field("error", sent ? "" : sent.error().detail)
                        .field("notifies", target && target->wants("warning"))
                        .end_object()
                        .take();
    };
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
