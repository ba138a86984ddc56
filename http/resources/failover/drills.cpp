#include "actors/drills/drills.hpp"

#include "actors/drills/local_drill.hpp"
#include "actors/node/node.hpp"
#include "http/message/envelope.hpp"
#include "http/resources/failover/drill_json.hpp"
#include "http/resources/failover/selection.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

/// The routes of `muster drill`.
namespace muster::http {

namespace {

status run_drills(const workflows::context& ctx, const rpc::caller& by,
                  const std::vector<instance>& all, object_id vault_id, const std::string& check,
                  node::operations::handle& h) {
  std::vector<drill_result> results;
  const auto publish = [&](const std::string& progress) {
    json_writer w;
    write_drills(w.begin_object().field("progress", progress).key("drills"),
                 *ctx.server().local_view(), results);
    h.set_metadata(w.end_object().take());
  };
  for (const auto& i : all) {
    if (h.is_cancelled()) return fail(errc::refused, "The remaining drills were cancelled");
    publish("Drilling " + i.name);
    const auto done =
        drills::drill(ctx, by, key_of(i), vault_id, check, [&] { return h.is_cancelled(); });
    if (done)
      results.push_back(*done);
    else if (done.error().code != errc::not_found || all.size() == 1)
      return fail(done.error().code,
                  "Failed to drill " + in_quotes(i.name) + ": " + done.error().detail);
  }
  publish("");
  return ok();
}

response begin_drills(api& a, const request& r) {
  constexpr std::size_t check_bytes_max = 4096;
  const auto body = json_object::parse(r.body);
  const auto read = body ? a.server().read(node::freshness::strict) : body.error();
  if (!read) return error(read.error());
  const auto& s = *read->state;
  const auto check = body->text("check");
  const auto from = s.by_name<vault>({}, body->text("vault"));
  const auto all = selected_instances(s, body->text("project"), body->text("name"),
                                      drills::drilled_instances(s, from));
  if (auto good = body->good(); !good) return error(good.error());
  if (auto known = require_current_level(s, "run a drill"); !known) return error(known.error());
  if (!from && !body->text("vault").empty())
    return error(404, "Vault " + in_quotes(body->text("vault")) + " not found");
  if (!check.empty() && check != "none" &&
      (check.size() > check_bytes_max || !text_rules::is_line(check) ||
       !health_check_of({{"oci.healthcheck", check}})))
    return error(400,
                 "Invalid check: use tcp:PORT, http:PORT/PATH, or a command of one line and at "
                 "most 4,096 bytes");
  if (!all) return error(all.error());
  if (all->empty())
    return error(400, from ? "The vault has no backup of a running instance to drill"
                           : "There is no protected instance to drill: see muster protect");
  auto o = a.new_operation("Running drills");
  o.may_cancel = true;
  return a.start_operation(
      std::move(o),
      [&a, by = rpc::caller{api::requestor_of(r), r.trace}, all = *all,
       id = from ? from->head.id : object_id{},
       check](node::operations::handle& h) { return run_drills(a.work(), by, all, id, check, h); },
      [] {});
}

}  // namespace

void add_drill_routes(router& routes, api& a) {
  drills::add_call_handlers(a.calls(), a.work());
  routes.add("GET", "/1.0/cluster/drills",
             a.reading([](const request&, const captures&, const state_view& s) {
               json_writer w;
               write_drills(w.begin_object().key("drills"), s, s.all<drill_result>());
               return sync(w.end_object().take());
             }));
  routes.add("POST", "/1.0/cluster/drills",
             [&a](const request& r, const captures&) { return begin_drills(a, r); });
}

}  // namespace muster::http
