#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/rpc/parallel.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::http {

namespace {

namespace orders = instances::orders;

constexpr int clean_stop_time_max_s = 600;  ///< also for whoever names none

struct action {
  orders::any what;
  const char* description;
};

std::optional<action> action_of(const std::string& name, bool force, int timeout_s) {
  if (name == "start") return action{orders::start{}, "Starting instance"};
  if (name == "stop") return action{orders::stop{force, timeout_s}, "Stopping instance"};
  if (name == "restart") return action{orders::restart{force, timeout_s}, "Restarting instance"};
  if (name == "freeze") return action{orders::freeze{}, "Freezing instance"};
  if (name == "unfreeze") return action{orders::unfreeze{}, "Unfreezing instance"};
  return std::nullopt;
}

result<action> read_action(const json_object& body) {
  const auto wanted = body.text("action");
  const auto asked_s = body.number("timeout", -1);
  const auto timeout_s = static_cast<int>(
      asked_s < 0 ? clean_stop_time_max_s : std::min<std::int64_t>(asked_s, clean_stop_time_max_s));
  const bool force = body.flag("force") || asked_s == 0;
  const bool is_stateful = body.flag("stateful");
  if (auto good = body.good(); !good) return good.error();
  auto act = action_of(wanted, force, timeout_s);
  if (!act) return fail(errc::bad_request, "Unknown action: '" + wanted + "'");
  if (auto* stop = std::get_if<orders::stop>(&act->what))
    stop->is_stateful = is_stateful;
  else if (is_stateful && wanted != "start")
    return fail(errc::bad_request, "Only a stop or a start can be stateful");
  return *std::move(act);
}

bool allows_starts(const member& m) {
  return m.state == member_state::created || m.state == member_state::returned;
}

response change_state(api& a, const request& r, const std::string& name) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto wanted = body->text("action");
  auto act = read_action(*body);
  if (!act) return error(act.error());
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), name);
  if (!i) return error(404, "Instance not found");
  const auto on = s.row<member>({}, {i->owner.value});
  if (on && !allows_starts(*on) && wanted != "stop")
    return error(403, "Cluster member is evacuated");
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  if (body->flag("stateful") && !is_machine(*i))
    return error(400, "Stateful stop and start are not supported for containers");
  if (wanted == "start") act->what = orders::start{false, body->flag("stateful")};
  if (wanted == "start" && i->status == instance_status::frozen) act->what = orders::unfreeze{};
  return begin_instance_operation(
      a, s, *i, act->description, "", "",
      [&a, r, key = key_of(*i), what = act->what] { return a.order(r, key, what); });
}

/// It is so already.
bool is_done(const instance& i, const orders::any& what) {
  const bool runs = i.wanted != power::stopped;
  if (std::holds_alternative<orders::start>(what)) return runs;
  if (std::holds_alternative<orders::freeze>(what)) return i.wanted != power::running;
  if (std::holds_alternative<orders::unfreeze>(what)) return i.wanted != power::frozen;
  return !runs;
}

/// Those of a project that live on this member. Blocks.
status change_own_states(api& a, const request& r, const orders::any& what) {
  constexpr std::size_t threads_max = 8;
  const auto s = a.server().local_view();
  auto rows = s->all<instance>(api::project_of(*s, r, ""));
  std::erase_if(
      rows, [&](const instance& i) { return i.owner != a.server().self() || is_done(i, what); });
  const auto me = s->row<member>({}, {a.server().self().value});
  if (me && !allows_starts(*me) && !rows.empty() && !std::holds_alternative<orders::stop>(what))
    return fail(errc::forbidden, "Cluster member \"" + me->name + "\" is evacuated");
  std::vector<status> ends(rows.size(), ok());
  rpc::run_in_parallel("state change of instances", rows.size(), threads_max, [&] {
    return [&](std::size_t n) { ends[n] = a.order(r, key_of(rows[n]), what); };
  });
  std::string failed;
  for (std::size_t n = 0; n < rows.size(); ++n)
    if (!ends[n])
      failed += (failed.empty() ? "" : "; ") + rows[n].name + ": " + ends[n].error().detail;
  return failed.empty() ? ok() : status(fail(errc::refused, failed));
}

/// Why nobody does it with those of members that are not asked.
status check_all_asked(api& a, const request& r, const std::vector<member>& others,
                       const orders::any& what) {
  const auto s = a.server().local_view();
  std::string left;
  for (const auto& i : s->all<instance>(api::project_of(*s, r, ""))) {
    const bool is_asked = i.owner == a.server().self() ||
                          std::any_of(others.begin(), others.end(),
                                      [&](const member& m) { return m.id() == i.owner; });
    if (!is_asked && !is_done(i, what)) left += (left.empty() ? "" : ", ") + i.name;
  }
  return left.empty() ? ok()
                      : status(fail(errc::unavailable,
                                    "The cluster members of these instances are offline: " + left));
}

/// Each member has its own do it.
response change_all_states(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto act = read_action(body->object("state"));
  if (!act) return error(act.error());
  if (a.is_of_member(r)) return answer_of(change_own_states(a, r, act->what));
  const auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  auto o = a.new_operation("Updating instances", api::project_asked(r));
  return a.start_operation(
      std::move(o), [&a, r = r.keep(), what = act->what](node::operations::handle&) -> status {
        const auto others = a.work().others_online(*a.server().local_view());
        std::vector<response> said(others.size());
        auto there = storage::start_task("state change on other members", [&] {
          rpc::run_in_parallel("state change on a member", others.size(), others.size(), [&] {
            return
                [&](std::size_t n) { said[n] = a.forward(*r, others[n], limits::order_time_max); };
          });
        });
        auto here = change_own_states(a, *r, what);
        there.get();
        if (here) here = check_all_asked(a, *r, others, what);
        for (const auto& one : said)
          if (one.status >= 300 && here) here = fail(errc::refused, node::error_text(one.body));
        return here;
      });
}

response show_state(api& a, const request& r, const state_view& s, const std::string& name) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), name);
  if (!i) return error(404, "Instance not found");
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  const auto found = instance_json::states(a, {*i});
  return found.empty() ? error(503, "The storage pool of the instance does not answer")
                       : sync(found.begin()->second);
}

}  // namespace

void add_instance_state_routes(router& routes, api& a) {
  routes.add("PUT", "/1.0/instances",
             [&a](const request& r, const captures&) { return change_all_states(a, r); });
  routes.add("GET", "/1.0/instances/{name}/state",
             a.reading([&a](const request& r, const captures& c, const state_view& s) {
               return show_state(a, r, s, c.at("name"));
             }));
  routes.add("PUT", "/1.0/instances/{name}/state", [&a](const request& r, const captures& c) {
    return change_state(a, r, c.at("name"));
  });
}

}  // namespace muster::http
