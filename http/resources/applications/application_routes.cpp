#include "actors/node/node.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "http/resources/applications/application_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/output_log.hpp"

/// The routes for applications, and for the logs of application containers.
namespace muster::http {

namespace {

/// Returns the profile of the application that the request names. An application's replicas are in
/// the project of its profile, so other projects that share the profile do not see the application.
result<profile> requested_application(const state_view& s, const request& r) {
  const auto& name = r.found.at("name");
  auto p = s.by_name<profile>(api::project_of(s, r, ""), name);
  if (p && workflows::settings_of(*p)) return *std::move(p);
  return fail(errc::not_found, "Application " + in_quotes(name) + " not found in project " +
                                   in_quotes(api::project_asked(r)) +
                                   ": an application is a profile with application.replicas");
}

response list_applications(const api& a, const request& r, const state_view& s) {
  // With all-projects, access to the named project was not checked, so its existence stays hidden.
  if (!r.asks("all-projects") && !api::project_of(s, r, "")) return error(404, "Project not found");
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& p : rows_asked<profile>(a, s, r, "")) {
    if (!workflows::settings_of(p)) continue;
    const auto project = project_name(s, p.head.project);
    urls.push_back("/1.0/applications/" + percent_encode(p.name) +
                   (project == "default" ? "" : "?project=" + percent_encode(project)));
    objects.push_back(application_json(s, p));
  }
  return list_answer(r, urls, objects);
}

response change_application(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto action = body->text("action");
  const auto number = body->number("revision");
  if (auto good = body->good(); !good) return error(good.error());
  if (action != "undo" && action != "restart")
    return error(400, "Unknown action " + in_quotes(action) + R"(: use "undo" or "restart")");
  if (number < 0 || (number != 0 && action != "undo"))
    return error(400, R"(Only "undo" takes a revision, which is a positive number)");
  const auto how = [action, number](const request& q, const state_view& s) -> api::change {
    const auto p = requested_application(s, q);
    if (!p) return error(p.error());
    if (!supports(s, feature::application_revisions))
      return error(
          400, "Members of an earlier release do not support revisions: upgrade all members first");
    auto next = action == "undo"
                    ? workflows::rolled_back_profile(s, *p, static_cast<std::uint64_t>(number))
                    : *p;
    if (!next) return error(next.error());
    if (action == "restart") next->config[restarted_key] = render::time(wall_ms());
    if (auto good = check_profile(s, &*p, *next); !good) return error(good.error());
    json_writer w;
    w.begin_object().field("image", value_in(next->config, application_image_key));
    w.field("paused", workflows::settings_of(*p)->is_paused).end_object();
    return {replace_object{*std::move(next), p->head.modified}, sync(w.take())};
  };
  return a.changing(r, how, false);
}

const char* name_of_kind(instances::output_kind kind) {
  return kind == instances::output_kind::gap       ? "gap"
         : kind == instances::output_kind::partial ? "partial"
                                                   : "line";
}

response show_output(api& a, const request& r) {
  constexpr std::size_t records_max = 20'000;
  const auto after = r.parameter("after").empty() ? 0 : units::number(r.parameter("after"));
  if (!after) return error(400, R"(Invalid value for "after": use the number of a log record)");
  return at_owner(a, r, "Instance not found", [&](const state_view&, const instance& i) {
    if (!is_application(i.config))
      return error(400, "Instance " + in_quotes(i.name) +
                            " is not an application container: read its console log instead");
    const auto directory = instances::container_directory(a.server().data_dir(), i.head.id);
    const auto collected =
        instances::collect_output(directory, a.drivers().processes->pid_of(i.head.id) == 0);
    const auto records = collected ? instances::read_output(directory, *after) : collected.error();
    if (!records) return error(records.error());
    json_writer w;
    w.begin_object().field("more", records->size() > records_max).key("records").begin_array();
    for (std::size_t n = 0; n < std::min(records->size(), records_max); ++n) {
      const auto& one = (*records)[n];
      w.begin_object().field("number", one.number).field("time", render::time(one.time_ms));
      w.field("kind", name_of_kind(one.kind)).field("text", one.text).end_object();
    }
    return sync(w.end_array().end_object().take());
  });
}

}  // namespace

void add_application_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/applications",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return list_applications(a, r, s);
             }));
  routes.add("GET", "/1.0/applications/{name}",
             a.reading([](const request& r, const captures&, const state_view& s) {
               const auto p = requested_application(s, r);
               return p ? sync(application_json(s, *p)) : error(p.error());
             }));
  routes.add("POST", "/1.0/applications/{name}",
             [&a](const request& r, const captures&) { return change_application(a, r); });
  routes.add("GET", "/1.0/instances/{name}/output",
             [&a](const request& r, const captures&) { return show_output(a, r); });
}

}  // namespace muster::http
