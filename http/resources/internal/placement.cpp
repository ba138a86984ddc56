#include "actors/workflows/placement/placement.hpp"

#include "actors/workflows/members/rebalancing.hpp"
#include "actors/workflows/placement/legacy_loads.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "http/resources/resources.hpp"

/// Internal placement routes, for members and the muster command.
namespace muster::http {

namespace {

response bytes_of(std::string message) {
  response out;
  out.content_type = "application/octet-stream";
  out.body = std::move(message);
  return out;
}

response choose_for(api& a, const request& r) {
  auto what = workflows::decode_placement_request(r.body);
  if (!what)
    return error(404,
                 "the placement request cannot be decoded: the members may run different versions");
  const auto placed = workflows::choose_locally(a.work(), *std::move(what));
  return placed ? bytes_of(workflows::encode(*placed)) : error(placed.error());
}

response show_plan(api& a) {
  auto read = a.server().read(node::freshness::usual);
  if (!read) return error(read.error());
  const auto p = workflows::plan_balance(a.work(), *read->state);
  json_writer w;
  w.begin_object().key("members").begin_array();
  for (const auto& h : p.hosts)
    if (const auto score = scheduler::score_of(h.has))
      w.begin_object().field("name", h.name).field("score", *score).end_object();
  w.end_array().field("movable", std::uint64_t{p.movable.size()}).key("moves").begin_array();
  for (const auto& m : p.moves) {
    const auto& what = p.movable[m.which];
    w.begin_object().field("name", what.name).field("from", workflows::name_of_host(p, what.on));
    w.field("to", workflows::name_of_host(p, m.to)).field("from_score", m.from_score);
    w.field("to_score", m.to_score).end_object();
  }
  return sync(w.end_array().end_object().take());
}

}  // namespace

void add_placement_routes(router& routes, api& a) {
  routes.add("POST", "/internal/placement",
             [&a](const request& r, const captures&) { return choose_for(a, r); });
  routes.add("GET", "/internal/load", [&a](const request& r, const captures&) {
    const auto own = workflows::own_load(a.work(), !r.parameter("movable").empty());
    return bytes_of(r.parameter("form").empty() ? workflows::legacy_text_of(own)
                                                : workflows::encode(own));
  });
  routes.add("GET", "/internal/balance",
             [&a](const request&, const captures&) { return show_plan(a); });
  routes.add("POST", "/internal/balance", [&a](const request& r, const captures&) {
    return api::begun(workflows::rebalance(a.work(), a.for_whom(r)));
  });
}

}  // namespace muster::http
