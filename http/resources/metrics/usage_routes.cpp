#include "actors/node/node.hpp"
#include "actors/usage/recorder.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/projects.hpp"

/// The usage history of the cluster, of a member and of an instance.
namespace muster::http {

namespace {

result<usage::period> parse_period(const std::string& name) {
  if (name.empty()) return usage::hour;
  if (const auto* range = usage::period_named(name)) return *range;
  return fail(errc::bad_request, "Invalid period " + in_quotes(name) + ": use hour, day or week");
}

result<reports::usage_history> read_own_usage(const api& a, const reports::read_usage& query) {
  const auto range = parse_period(query.period);
  auto points = range
                    ? a.usage_recorder().history().read(*range, query.subject_id, wall_ms() / 1000)
                    : range.error();
  MUSTER_TRY(points);
  return reports::usage_history{*std::move(points), a.usage_recorder().current()->problem};
}

struct gathered_usage {
  std::vector<usage::point> points;
  string_map problems;  ///< by member

  void add(const std::string& member_name, const result<reports::usage_history>& reply) {
    if (const auto& problem = reply ? reply->problem : reply.error().detail; !problem.empty())
      problems[member_name] = problem;
    if (reply) points.insert(points.end(), reply->points.begin(), reply->points.end());
  }
};

gathered_usage gather_usage(api& a, const std::vector<member>& members,
                            const reports::read_usage& query) {
  gathered_usage all;
  const auto online = a.online();
  std::vector<member> others;
  for (const auto& m : members)
    if (m.id() == a.server().self())
      all.add(m.name, read_own_usage(a, query));
    else if (online.contains(m.id()))
      others.push_back(m);
    else
      all.problems[m.name] = "The member cannot be reached";
  const auto replies = a.work().peers().query_each(
      others, [&](const member&) { return query; }, std::chrono::seconds(2));
  for (std::size_t n = 0; n < others.size(); ++n) all.add(others[n].name, replies[n]);
  return all;
}

/// Writes the fields that all three responses have.
status write_usage(json_writer& w, api& a, const request& r, const std::vector<member>& members,
                   std::uint64_t subject) {
  const auto range = parse_period(r.parameter("period"));
  MUSTER_TRY(range);
  auto all = gather_usage(a, members, {std::string(range->name), subject});
  if (!api::caller_of(r).sees(every_project))  // the details name paths and addresses of members
    for (auto& [name, problem] : all.problems)
      problem = "The member's history is unavailable or incomplete";
  const auto now_s = wall_ms() / 1000;
  const bool is_sum = subject == usage::member_subject && members.size() > 1;
  // Members finish a step at slightly different times, and a partial sum would look like a drop.
  constexpr std::uint64_t settling_s = 5;
  if (is_sum)
    std::erase_if(all.points, [&](const usage::point& p) {
      return p.time_s + usage::hour.step_s + settling_s > now_s;
    });
  const auto points = usage::combine(
      all.points, range->step_s, is_sum ? usage::combination::sum : usage::combination::average);
  w.field("from", now_s - range->length_s).field("to", now_s).field("step", range->step_s);
  w.field("problems", all.problems).key("time").begin_array();
  for (const auto& p : points) w.value(p.time_s);
  w.end_array();
  for (const auto& [name, field] : usage::measures) {
    w.key(name).begin_array();
    for (const auto& p : points) w.value(p.*field);
    w.end_array();
  }
  return ok();
}

/// Asks all members that can host instances, because each keeps the points of the time when the
/// instance ran there.
response usage_of_all_members(api& a, const request& r, const state_view& s,
                              std::uint64_t subject) {
  auto members = s.all<member>();
  std::erase_if(members, [](const member& m) { return m.is_witness; });
  json_writer w;
  const auto written = write_usage(w.begin_object(), a, r, members, subject);
  return written ? sync(w.end_object().take()) : error(written.error());
}

response show_member_usage(api& a, const request& r, const state_view& s) {
  const auto m = s.by_name<member>({}, r.found.at("name"));
  if (!m) return error(404, "Cluster member not found");
  if (m->id() != a.server().self()) return a.forward(r, *m);
  json_writer w;
  if (auto written = write_usage(w.begin_object(), a, r, {*m}, usage::member_subject); !written)
    return error(written.error());
  w.key("instances").begin_array();
  const auto now = a.usage_recorder().current();
  for (const auto& [key, last] : now->instances) {
    const auto i = s.row<instance>(key.project, key.id);
    if (!i || i->owner != m->id() || i->status == instance_status::stopped) continue;
    w.begin_object().field("name", i->name).field("project", project_name(s, key.project));
    for (const auto& [name, field] : usage::measures) w.field(name, last.*field);
    w.end_object();
  }
  return sync(w.end_array().end_object().take());
}

}  // namespace

void add_usage_routes(router& routes, api& a) {
  a.calls().on<reports::read_usage>([&a](const rpc::incoming&, const reports::read_usage& query) {
    return read_own_usage(a, query);
  });
  routes.add("GET", "/1.0/cluster/usage",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return usage_of_all_members(a, r, s, usage::member_subject);
             }));
  routes.add("GET", "/1.0/cluster/members/{name}/usage",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return show_member_usage(a, r, s);
             }));
  routes.add("GET", "/1.0/instances/{name}/usage",
             a.reading([&a](const request& r, const captures& c, const state_view& s) {
               const auto i = s.by_name<instance>(api::project_of(s, r, ""), c.at("name"));
               return i ? usage_of_all_members(a, r, s, usage::instance_subject(i->uuid))
                        : error(404, "Instance not found");
             }));
}

}  // namespace muster::http
