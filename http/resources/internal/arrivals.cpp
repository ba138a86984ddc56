#include "http/resources/internal/arrivals.hpp"

#include "actors/workflows/instances/moves.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/travel/incoming_parcels.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/intent.hpp"

/// Internal routes for instances that move between members.
namespace muster::http {

result<instance> arrival_in(api& a, const request& r) {
  const auto home = units::number(r.parameter("home")).value_or(0);
  return workflows::find_arrival(a.work(), {home}, {units::number(r.found.at("id")).value_or(0)});
}

bool has_moved_or_is_deleted(api& a, const instance& before) {
  const auto now = a.server().local_view()->row<instance>(before.head.project, before.head.id);
  return !now || now->owner != before.owner;
}

instances::layout layout_in(const request& r) {
  return r.parameter("layout") == "copy" ? instances::layout::copy : instances::layout::overlay;
}

namespace {

/// Returns the arriving instance, with the image that it will have on this member.
result<instance> arriving_in(api& a, const request& r) {
  auto i = arrival_in(a, r);
  if (const auto next = r.parameter("image_is"); i && !next.empty()) i->image_fingerprint = next;
  return i;
}

response show_arrival(api& a, const request& r) {
  const auto i = arriving_in(a, r);
  if (!i) return error(i.error());
  return answer_of(r.parameter("came").empty() ? workflows::ensure_local_image(a.work(), *i)
                                               : workflows::check_arrived_files(a.work(), *i));
}

response receive_files(api& a, const request& r) {
  const auto i = arriving_in(a, r);
  if (!i) return error(i.error());
  const bool is_image = !r.parameter("image").empty();
  if (i->owner == a.server().self() && !is_image)
    return error(409, "The instance is already on this member");
  const auto receive = [&](const body_reader& read) {
    return answer_of(workflows::receive_files(a.work(), *i, layout_in(r), is_image, read));
  };
  return a.parcels().take(r, receive, [&] { return has_moved_or_is_deleted(a, *i); });
}

response complete_arrival(api& a, const request& r) {
  const auto i = arriving_in(a, r);
  if (!i) return error(i.error());
  // "resumption" means that the instance was stopped for the move (`was_running_key`). If that key
  // is gone now, a user has stopped the instance since then.
  const bool is_cancelled =
      !r.parameter("resumption").empty() && !i->config.contains(was_running_key);
  const bool starts = !r.parameter("start").empty() && !is_cancelled;
  return answer_of(workflows::complete_arrival(a.work(), a.for_whom(r), *i, starts));
}

response relocate_instance(api& a, const request& r) {
  const auto i = arrival_in(a, r);
  if (!i) return error(i.error());
  const auto to = a.server().local_view()->by_name<member>({}, r.parameter("to"));
  if (!to) return error(404, "Cluster member not found");
  const auto start = r.parameter("hold").empty() ? workflows::start_after_move::at_once
                                                 : workflows::start_after_move::later;
  return answer_of(workflows::relocate_or_stay(a.work(), a.for_whom(r), *i, *to, start));
}

}  // namespace

void add_travel_routes(router& routes, api& a) {
  const auto add = [&](const char* method, const char* path,
                       response (*answer)(api&, const request&)) {
    routes.add(method, path,
               [&a, answer](const request& r, const captures&) { return answer(a, r); });
  };
  add("POST", "/internal/departures/{id}", relocate_instance);
  add("GET", "/internal/arrivals/{id}", show_arrival);
  add("PUT", "/internal/arrivals/{id}", receive_files);
  add("POST", "/internal/arrivals/{id}", complete_arrival);
  routes.add("GET", "/internal/parcels/{id}",
             [&a](const request& r, const captures&) { return a.parcels().progress(r); });
}

}  // namespace muster::http
