#include "http/resources/scriptlet/placement_scripts.hpp"

#include "actors/node/node.hpp"
#include "actors/scheduler/wishes.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/scriptlet/script_functions.hpp"
#include "schemas/basic/log_lines.hpp"

namespace muster::http {

result<member_id> placement_scripts::choose(const state_view& s,
                                            const workflows::placement_request& about) {
  using enum workflows::scriptlet_purpose;
  const auto source = workflows::placement_scriptlet(s);
  if (source.empty() || !api_.server().is_clustered()) return member_id{};
  auto& interpreter = about.purpose == placement  ? placing_
                      : about.purpose == failover ? failing_over_
                                                  : predicting_;
  auto set = run(interpreter, source, about, [&](const auto& level, const auto& line) {
    if (about.purpose == prediction) return;
    log_line(log_part::scriptlet, named_in<log_level>(log_levels, level).value_or(log_level::info),
             "Instance placement scriptlet: " + line);
  });
  if (set) return set->set;
  const auto code = set.error().code;  // that it cannot be loaded is no fault of the request
  return fail(code == errc::bad_request ? errc::refused : code,
              "Failed instance placement scriptlet: " + set.error().detail);
}

/// The members are looked at first, then the records: none that was chosen for is missed.
result<placement_scripts::decision> placement_scripts::run(
    scriptlet::interpreter& by, const std::string& source,
    const workflows::placement_request& about, const script_log& log) {
  const auto seen = about.ranked ? *about.ranked : workflows::rank_members(api_.work(), about.wish);
  if (!seen) return seen.error();
  decision d{{}, seen->chosen};
  if (!d.otherwise) return d;  // whoever chooses says why
  // A plan was made from this member's records, so it needs no confirmation by the leader.
  if (!about.ranked)
    if (const auto now = api_.server().read(node::freshness::strict); !now) return now.error();
  const auto state = api_.server().local_view();
  script_functions functions(api_, reports_, *state, about, *seen, log);
  const auto ask = [&](const std::string& name, const std::vector<std::string>& arguments) {
    return functions.answer(name, arguments);
  };
  const auto set =
      by.run({source, functions.request(), functions.candidates(), ask, log, about.deadline});
  if (!set) return set.error();
  for (const auto& v : seen->verdicts)
    if (v.name == *set && v.rejected_by.empty()) d.set = v.id;
  return d;
}

response placement_scripts::try_out(const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto now = api_.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto& s = *now->state;
  instance i;
  i.head.project = api::project_of(s, r, "");
  const auto thought_of = body->object("instance");
  i.name = thought_of.text("name");
  if (i.name.empty()) i.name = "new-instance";
  i.config = thought_of.map("config").value_or(string_map{});
  i.profiles = thought_of.list("profiles").value_or(std::vector<std::string>{"default"});
  const auto source = body->text("scriptlet");
  const auto reason = body->text("reason", "new");
  if (auto good = body->good(); !good) return error(good.error());
  if (auto good = thought_of.good(); !good) return error(good.error());
  if (!i.head.project) return error(404, "Project not found");
  scheduler::placement_wish wish{i.head.project, i.name, scheduler::wish_of(s, i)};
  if (const auto from = s.find(table::member, {}, body->text("leaves")))
    wish.bounds.away_from = {from->value};
  json_writer w;
  w.begin_object().key("log").begin_array();
  const auto set =
      run(tried_, source, {i, wish, reason}, [&w](const auto& level, const auto& line) {
        w.begin_object().field("level", level).field("line", line).end_object();
      });
  w.end_array().field("error", set ? "" : set.error().detail);
  const auto name_of = [&](member_id id) {
    return s.row<member>({}, {id.value}).value_or(member{}).name;
  };
  const auto [chosen, otherwise] = set ? *set : decision{};
  w.field("set", name_of(chosen)).field("otherwise", name_of(otherwise));
  return sync(w.end_object().take());
}

void add_scriptlet_routes(router& routes, api& a) {
  a.set_scripts(std::make_shared<placement_scripts>(a));
  routes.add("POST", "/internal/scriptlet",
             [&a](const request& r, const captures&) { return a.scripts().try_out(r); });
}

}  // namespace muster::http
