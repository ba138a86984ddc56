#include "actors/workflows/members/evacuation.hpp"

#include "actors/node/node.hpp"
#include "actors/workflows/members/evacuation_planner.hpp"
#include "actors/workflows/members/healing.hpp"
#include "actors/workflows/members/restoration.hpp"
#include "http/resources/resources.hpp"

namespace muster::http {

namespace {

response change_member_state(api& a, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto action = body->text("action");
  const auto mode = body->text("mode");
  if (auto good = body->good(); !good) return error(good.error());
  const bool evacuates = action == "evacuate";
  if (!evacuates && action != "restore") return error(400, "Unknown action \"" + action + "\"");
  auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto m = read->state->by_name<member>({}, r.found.at("name"));
  if (!m) return error(404, "Cluster member not found");
  if (evacuates && mode == "heal")
    return api::begun(workflows::heal_at_request(a.work(), a.for_whom(r), *m));
  if (evacuates && !mode.empty() && !workflows::is_evacuation_mode(mode))
    return error(400, "Invalid evacuation mode \"" + mode + "\"");
  if (!evacuates && !mode.empty() && mode != "skip") return error(400, "Invalid restore mode");
  if (m->id() != a.server().self()) return a.forward(r, *m);
  const auto by = a.for_whom(r);
  return api::begun(evacuates ? workflows::evacuate(a.work(), by, *m, mode)
                              : workflows::restore(a.work(), by, *m, mode == "skip"));
}

}  // namespace

void add_evacuation_routes(router& routes, api& a) {
  routes.add("POST", "/1.0/cluster/members/{name}/state",
             [&a](const request& r, const captures&) { return change_member_state(a, r); });
}

}  // namespace muster::http
