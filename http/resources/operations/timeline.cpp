#include "actors/events/event_search.hpp"
#include "actors/events/narration.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

/// The stored events as sentences, the newest first.
namespace muster::http {

namespace {

struct timeline_filter {
  caller client;
  std::string project;
  std::string object;
  std::string person;  ///< in lower case
  bool only_warnings = false;

  bool operator()(const event& e) const {
    return client.sees(e.project) && (project.empty() || e.project == project) &&
           (object.empty() || events::concerns(e, object)) &&
           (person.empty() || text_rules::lower(events::describe_requestor(e.who)).find(person) !=
                                  std::string::npos) &&
           (!only_warnings || events::describe_event(e).level >= log_level::warning);
  }
};

response show_timeline(const request& r, const captures&, const state_view& s) {
  constexpr std::uint64_t limit_max = 1000;
  const auto limit =
      r.parameter("limit").empty() ? 100 : units::number(r.parameter("limit"), limit_max);
  if (!limit || *limit == 0) return error(400, R"(Invalid value for "limit": use 1 to 1000)");
  const auto before = r.parameter("before").empty() ? std::numeric_limits<std::uint64_t>::max()
                                                    : units::number(r.parameter("before"));
  if (!before) return error(400, R"(Invalid value for "before": use the number of an event)");
  const auto page = events::search_events(
      s, *before, *limit,
      timeline_filter{api::caller_of(r), r.parameter("project"), r.parameter("object"),
                      text_rules::lower(r.parameter("person")), r.asks("warnings")});
  json_writer w;
  w.begin_object().field("next", page.next).key("events").begin_array();
  for (const auto& e : page.events) {
    const auto line = events::describe_event(e);
    w.begin_object().field("number", e.number).field("time", render::time(e.head.created_ms));
    w.field("action", e.action)
        .field("source", e.source)
        .field("project", e.project)
        .field("context", e.context);
    w.field("level", log_levels[static_cast<std::size_t>(line.level)]).field("text", line.text);
    w.field("person", events::describe_requestor(e.who));
    w.field("automatic", e.who.protocol.empty() || e.who.protocol == automatic_protocol)
        .end_object();
  }
  return sync(w.end_array().end_object().take());
}

}  // namespace

void add_timeline_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/timeline", a.reading(show_timeline));
}

}  // namespace muster::http
