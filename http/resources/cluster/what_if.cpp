#include "actors/scheduler/what_if.hpp"

#include "actors/node/node.hpp"
#include "actors/scheduler/wishes.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/workflows/members/evacuation_planner.hpp"
#include "actors/workflows/members/failover_targets.hpp"
#include "actors/workflows/placement/vm_support.hpp"
#include "actors/workflows/rollouts/replica_steps.hpp"
#include "http/resources/failover/failover_json.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

#include <caf/send.hpp>

namespace muster::http {

namespace {

/// Members by name, or those of a failure domain.
result<std::set<member_id>> lost_of(const state_view& s, const request& r) {
  std::set<member_id> lost;
  for (const auto& one : units::list(r.parameter("lose"))) {
    constexpr std::string_view domain = "domain=";
    const auto before = lost.size();
    for (const auto& m : s.all<member>())
      if (one.starts_with(domain) ? m.failure_domain == one.substr(domain.size()) : m.name == one)
        lost.insert(m.id());
    if (lost.size() == before && !one.empty())
      return fail(errc::not_found,
                  "Cluster member or failure domain \"" + one + "\" is unknown, or is named twice");
  }
  if (lost.empty())
    return fail(errc::bad_request, "specify the members to treat as lost: ?lose=n2,n3");
  return lost;
}

scheduler::cluster_roles roles_now(api& a, const node::runtime& running) {
  const auto facts = running.facts();
  const auto board = running.board();
  const auto online = a.online();
  scheduler::cluster_roles now{board.raft.members, {}, board.raft.leader, facts->roles};
  for (const auto& m : facts->members) {
    const bool is_up = online.contains(m.id);
    now.members.push_back(
        {m.id, m.name, m.failure_domain, is_up, is_up && m.level >= facts->level});
  }
  return now;
}

std::vector<scheduler::stranded> stranded_on(const state_view& s, const std::set<member_id>& lost) {
  std::vector<scheduler::stranded> all;
  for (const auto one : lost)
    for (const auto& i : s.referring<instance>(by_id(table::member, one))) {
      auto what = scheduler::wish_of(s, i);
      what.must_fit = true;
      all.push_back({project_name(s, i.head.project) + "/" + i.name, i.owner, std::move(what)});
    }
  return all;
}

/// Returns the instances that the remaining members stop if they have no quorum.
std::vector<std::string> fenced_without_quorum(const state_view& s,
                                               const std::set<member_id>& lost) {
  std::vector<std::string> fenced;
  for (const auto& i : failover::instances_with_protection(s)) {
    const auto owner = s.row<member>({}, {i.owner.value}).value_or(member{});
    if (!lost.contains(i.owner) && fence::wants_healing(s, i) &&
        owner.own_config.contains(fence::lease_key) && i.wanted != power::stopped)
      fenced.push_back(project_name(s, i.head.project) + "/" + i.name);
  }
  return fenced;
}

/// Writes where the instances of the lost members would fit. For an instance that would fail over,
/// writes the target of the failover.
void write_destinations(json_writer& w, const state_view& s,
                        const std::vector<scheduler::resettled>& all,
                        const std::vector<failover::assessed>& judged) {
  const auto name = [&](member_id id) {
    return s.row<member>({}, {id.value}).value_or(member{}).name;
  };
  std::map<std::string, member_id> targets;
  for (const auto& one : judged)
    targets[project_name(s, one.row.head.project) + "/" + one.row.name] = one.outcome.target;
  w.begin_array();
  for (const auto& i : all) {
    const auto target = targets[i.name];
    const bool differs = target && i.there.chosen && target != i.there.chosen;
    w.begin_object().field("name", i.name).field("from", name(i.from));
    w.field("to", name(differs ? target : i.there.chosen));
    w.field("why",
            differs ? name(target) + ": the target of its failover" : scheduler::told(i.there));
    w.end_object();
  }
  w.end_array();
}

response show_evacuation_plan(api& a, const request& r) {
  const auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto& s = *read->state;
  const auto m = s.by_name<member>({}, r.parameter("evacuate"));
  if (!m) return error(404, "Cluster member \"" + r.parameter("evacuate") + "\" not found");
  const auto mode = r.parameter("mode");
  if (!mode.empty() && !workflows::is_evacuation_mode(mode))
    return error(400, "Invalid evacuation mode \"" + mode + "\"");
  const auto stored = s.row<evacuation_plan>({}, m->head.id);
  const bool is_under_way = stored && stored->is_decided;
  const auto plan = is_under_way ? *stored : workflows::plan_for_member(a.work(), s, *m, mode);
  if (!plan) return error(plan.error());
  json_writer w;
  w.begin_object()
      .field("member", m->name)
      .field("under_way", is_under_way)
      .key("steps")
      .begin_array();
  for (const auto& step : plan->steps) {
    const auto i = s.row<instance>(step.instance.project, step.instance.id);
    if (!i) continue;
    w.begin_object().field("name", project_name(s, i->head.project) + "/" + i->name);
    w.field("to", s.row<member>({}, {step.target.value}).value_or(member{}).name);
    w.field("running", step.was_running)
        .field("must_move", step.must_move)
        .field("force", step.force)
        .field("live", workflows::wants_live_move(s, *i));
    const bool is_replaced = workflows::waits_for_successor(s, *i, step);
    w.field("why", (is_replaced ? "a successor replaces it if one can start; otherwise: " : "") +
                       step.reason)
        .end_object();
  }
  return sync(w.end_array().end_object().take());
}

response what_if(api& a, const request& r) {
  if (!r.parameter("evacuate").empty()) return show_evacuation_plan(a, r);
  auto running = a.server().now();
  auto read = a.server().read(node::freshness::usual);
  if (!running || !read) return error(running ? read.error() : running.error());
  const auto& s = *read->state;
  const auto lost = lost_of(s, r);
  if (!lost) return error(lost.error());
  const auto members = a.work().fleet(false);
  if (!members) return error(members.error());
  const auto name = [&](member_id id) {
    return s.row<member>({}, {id.value}).value_or(member{}).name;
  };
  const auto now = roles_now(a, **running);
  const auto then = scheduler::roles_without(*lost, now);
  json_writer w;
  w.begin_object().key("lost").begin_array();
  for (const auto id : *lost) w.value(name(id));
  w.end_array().field("voters", std::uint64_t{then.voters}).field("left", std::uint64_t{then.left});
  w.field("quorum", then.has_quorum()).key("roles").begin_array();
  for (const auto& [id, why] : then.reasons)
    w.begin_object()
        .field("name", name(id))
        .field("before", roles::role_name(now.now, id))
        .field("after", roles::role_name(then.after, id))
        .field("why", why)
        .end_object();
  auto stranded = failover::instances_with_protection(s);
  std::erase_if(stranded, [&](const instance& i) { return !lost->contains(i.owner); });
  const auto judged =
      failover::plan_failover(a.work(), s, stranded, {*lost}, failover::stage::prediction);
  if (!judged) return error(judged.error());
  write_destinations(w.end_array().key("instances"), s,
                     scheduler::resettle(*members, *lost, stranded_on(s, *lost)), *judged);
  w.field("fenced",
          then.has_quorum() ? std::vector<std::string>{} : fenced_without_quorum(s, *lost));
  write_verdicts(w.key("failover"), s, *judged);
  return sync(w.end_object().take());
}

}  // namespace

void add_what_if_routes(router& routes, api& a) {
  for (const char* path : {"/internal/what-if", "/1.0/cluster/what-if"})
    routes.add("GET", path, [&a](const request& r, const captures&) { return what_if(a, r); });
}

}  // namespace muster::http
