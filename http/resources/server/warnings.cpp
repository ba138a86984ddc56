#include "actors/state/lifecycle.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "http/resources/resources.hpp"
#include "schemas/problems/problem_kinds.hpp"
#include "schemas/projects.hpp"

/// What operators should know: /1.0/warnings.
namespace muster::http {

namespace {

const char* text_of(severity s) {
  if (s == severity::high) return "high";
  return s == severity::moderate ? "moderate" : "low";
}

const char* text_of(warning_status s) {
  if (s == warning_status::acknowledged) return "acknowledged";
  return s == warning_status::resolved ? "resolved" : "new";
}

}  // namespace

namespace {

/// @param has_titles adds the kind and the title of the warning's problem, which Incus lacks
std::string warning_json(const state_view& s, const warning& x, bool has_titles) {
  const auto where = s.row<muster::member>({}, {x.location.value});
  const auto about = s.get(x.about);
  json_writer w;
  w.begin_object().field("status", text_of(x.status)).field("uuid", x.uuid);
  w.field("location", where ? where->name : "");
  w.field("project", state::project_of_warning(s, x));
  w.field("type", x.type).field("count", x.count);
  w.field("first_seen_at", render::time(x.head.created_ms));
  w.field("last_seen_at", render::time(x.last_seen_ms));
  w.field("last_message", x.message).field("severity", text_of(x.weight));
  if (has_titles) {
    const auto& kind = problems::kind_of_warning(x.type);
    w.field("kind", kind.name)
        .field("title", kind.id == problems::kind::other ? std::string_view(x.type) : kind.title);
  }
  return w.field("entity_url", about ? state::path_of(s, *about) : "").end_object().take();
}

}  // namespace

std::string render::warning(const state_view& s, const muster::warning& x) {
  return warning_json(s, x, false);
}

namespace {

response list_warnings(const request& r, const state_view& s) {
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  const auto project = r.parameter("project");
  const auto who = api::caller_of(r);
  for (const auto& x : s.all<warning>()) {
    const auto of = state::project_of_warning(s, x);
    if ((!project.empty() && of != project) || !who.sees(of)) continue;
    urls.push_back("/1.0/warnings/" + x.uuid);
    objects.push_back(warning_json(s, x, r.asks("titles")));
  }
  return list_answer(r, urls, objects);
}

response change_warning(api& a, const request& r) {
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (r.method != "DELETE" && !*body) return error(body->error());
  return a.changing(r, [body](const request& q, const state_view& s) -> api::change {
    auto x = s.by_name<warning>({}, q.found.at("uuid"));
    if (!x) return error(404, "Warning not found");
    const auto seen = x->head.modified;
    if (q.method == "DELETE") return {erase_object{key_of(*x), seen}, empty_sync()};
    const auto wanted = (*body)->text("status");
    if (wanted != "new" && wanted != "acknowledged")
      return error(400, "Status may only be set to \"acknowledge\" or \"new\"");
    // An acknowledged warning counts as open, and would hide the next occurrence.
    if (wanted == "acknowledged" && x->status == warning_status::resolved) return empty_sync();
    x->status = wanted == "new" ? warning_status::fresh : warning_status::acknowledged;
    return {replace_object{*std::move(x), seen}, empty_sync()};
  });
}

}  // namespace

void add_warning_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/warnings",
             a.reading([](const request& r, const captures&, const state_view& s) {
               return list_warnings(r, s);
             }));
  routes.add("GET", "/1.0/warnings/{uuid}",
             a.reading([](const request& r, const captures& c, const state_view& s) {
               const auto x = s.by_name<warning>({}, c.at("uuid"));
               const bool is_seen = x && api::caller_of(r).sees(state::project_of_warning(s, *x));
               return is_seen ? sync(render::warning(s, *x)) : error(404, "Warning not found");
             }));
  for (const char* method : {"PUT", "PATCH", "DELETE"})
    routes.add(method, "/1.0/warnings/{uuid}",
               [&a](const request& r, const captures&) { return change_warning(a, r); });
}

}  // namespace muster::http
