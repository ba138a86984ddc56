
#include "actors/node/node.hpp"
#include "actors/workflows/members/rebalancing.hpp"
#include "http/resources/resources.hpp"

/// Internal placement routes, for the muster command.
namespace muster::http {

namespace {

response show_plan(api& a) {
  auto read = a.server().read(node::freshness::usual);
  if (!read) return error(read.error());
  const auto predicted = workflows::predict_balance(a.work(), *read->state);
  if (!predicted) return error(predicted.error());
  const auto& p = *predicted;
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
  routes.add("GET", "/internal/balance",
             [&a](const request&, const captures&) { return show_plan(a); });
  routes.add("POST", "/internal/balance", [&a](const request& r, const captures&) {
    return api::begun(workflows::rebalance(a.work(), a.for_whom(r)));
  });
}

}  // namespace muster::http
