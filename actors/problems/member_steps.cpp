#include "actors/problems/member_steps.hpp"

#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/box/container_name.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"

#include <algorithm>

namespace muster::problems {

namespace {

step removal_step(const std::string& name) {
  return {
      "If " + name +
          " is gone for good, remove it. This deletes its instances, except those with replicas",
      "incus cluster remove --force " + name};
}

std::string arguments_for(const state_view& s, const instance& i) {
  const auto in = project_name(s, i.head.project);
  return shell_word(i.name) + (in == default_project ? "" : " --project " + shell_word(in));
}

void add_promotion_steps(const state_view& s, problem& p, const std::string& text) {
  constexpr std::size_t promotions_max = 20;
  std::size_t promotions = 0;
  const auto owner = s.row<member>({}, {p.is.location.value}).value_or(member{});
  const auto* option = fence::extension_of(owner) ? " --member-is-off" : "";
  for (const auto& i : s.referring<instance>(by_id(table::member, p.is.location)))
    if (i.owner == p.is.location && !i.holders.empty() && ++promotions <= promotions_max)
      p.steps.push_back({text, "muster replica promote " + arguments_for(s, i) + option});
}

/// Says what muster does about the protected instances of a member that does not count as lost.
std::string deferred_failover_text(const state_view& s, const member& down) {
  const auto stop = fence::planned_stop_of(down);
  const auto grace_s = fence::grace_s(s);
  if (stop && grace_s && fence::longest_lease_ms(down) != 0 && !fence::is_failover_suspended(s))
    return "The member was stopped in order. muster fails its protected instances over unless the "
           "member is back by about " +
           fence::utc_time_text(stop->at_ms +
                                std::max(1000 * *grace_s, fence::longest_run_ms(down))) +
           ".";
  if (const auto extension = fence::extension_of(down);
      extension && !stop && fence::longest_lease_ms(down) != 0 &&
      (!fence::is_failover_suspended(s) || fence::suspension_end_ms(s)))
    return "Failover was suspended, so the member may keep running its instances until about " +
           fence::utc_time_text(extension->at_ms + extension->length_ms) +
           ". They fail over after that time.";
  return "muster does not fail the member's instances over: the member was stopped in order, or "
         "failover is off or was suspended.";
}

void add_rejoin_steps(const state_view& s, problem& p) {
  const auto name = shell_word(p.member);
  p.steps.push_back(
      {"Then start musterd there, and pass this token to muster join. Afterwards, incus admin "
       "recover on " +
           name + " finds its instances and volumes",
       "muster token " + name + " --replace"});
  p.steps.push_back(removal_step(name));
  add_promotion_steps(s, p,
                      "To run an instance of " + name + " from its replica, promote the replica");
}

void add_file_steps(const state_view& s, problem& p) {
  const auto all = s.referring<instance>(by_id(table::member, p.is.location));
  const auto first = std::ranges::find_if(all, lacks_files);
  if (first == all.end()) return;
  const auto pool = root_pool_of(expand(s, *first).devices);
  auto row = s.by_name<storage_pool>({}, pool).value_or(storage_pool{});
  const bool has_source =
      row.across.parts[p.is.location].config.contains("volatile.initial_source");
  const bool is_in_data_dir = pool.empty() || is_stored_in_data_dir(row, has_source);
  const auto directory = (is_in_data_dir ? "" : "storage-pools/" + pool + "/") + "containers/" +
                         instances::container_name(first->head.id);
  p.steps.insert(p.steps.begin(),
                 {{"List the instances", "incus list --all-projects status=error"},
                  {"If the old disk exists, copy each instance's directory back with cp -a (" +
                       arguments_for(s, *first) + ": " + shell_word(directory) +
                       " in the data directory). Then run this on " + shell_word(p.member) +
                       ", and start the instances",
                   "incus admin recover"}});
  p.steps.push_back({"If there is no copy", "incus delete --force " + arguments_for(s, *first)});
}

}  // namespace

bool is_recorded_down(const state_view& s, const member& m) {
  return is_lost(m) || s.row<member_standing>({}, m.head.id).value_or(member_standing{}).is_offline;
}

bool is_expected_down(const state_view& s, const member& m) {
  const auto plan = s.only<maintenance_plan>().value_or(maintenance_plan{});
  return plan.works_on(m.id()) && !is_lost(m) && plan.turn.step >= maintenance_step::command &&
         plan.turn.step <= maintenance_step::health;
}

bool will_fail_over(const state_view& s, const member& down) {
  return is_lost(down) || down.state == member_state::returned ||
         (!value_in(down.own_config, fence::lease_key).empty() &&
          !fence::is_failover_suspended(s) && !fence::planned_stop_of(down) &&
          !fence::extension_of(down));
}

problem member_down_problem(const state_view& s, const member& down, const problem* explanation,
                            bool has_quorum) {
  auto p = make_problem(s, {kind::member_down, down.id(), key_of(down)}, "cannot be reached");
  p.is_surveyed = true;
  p.since_ms = s.row<member_standing>({}, down.head.id).value_or(member_standing{}).silent_since_ms;
  const auto name = shell_word(down.name);
  if (explanation) {
    p.action = explanation->action;
    p.steps = explanation->steps;
  } else if (!has_quorum) {
    p.action = "Nothing: a failover needs a quorum.";
  } else if (is_expected_down(s, down)) {
    p.action = "The rolling maintenance waits for the member.";
    p.steps = {{"Wait for the maintenance of " + name + ". For its progress, run",
                "muster maintain show"}};
  } else if (down.state == member_state::evacuated && !is_lost(down)) {
    p.action = "muster places no new instances on the member.";
    p.steps = {{"When your maintenance is done, start " + name + ", and run",
                "incus cluster restore " + name}};
  } else {
    if (!will_fail_over(s, down)) {
      if (std::ranges::any_of(s.referring<instance>(by_id(table::member, down.id())),
                              [&](const instance& i) {
                                return i.owner == down.id() && fence::wants_healing(s, i);
                              }))
        p.action = deferred_failover_text(s, down);
      add_promotion_steps(
          s, p, "To run an instance from its replica, make sure that " + name + " is off, and run");
    }
    p.action += " When the server is repaired, it returns to service by itself.";
    p.steps.push_back(
        {"If " + name + " has lost its disk, let an empty server take its place with this token",
         "muster token " + name + " --replace"});
    p.steps.push_back(removal_step(name));
  }
  return p;
}

bool lacks_files(const instance& i) {
  return i.status == instance_status::error && !awaits_promotion(i);
}

void add_member_steps(const state_view& s, problem& p) {
  if (p.is.of == kind::member_left_out) add_rejoin_steps(s, p);
  if (p.is.of == kind::instance_files_missing) add_file_steps(s, p);
  if (p.is.of == kind::files_set_back && p.is.about.where == table::volume &&
      !s.all<volume_replica>(project_id{p.is.about.id.value}).empty())
    p.steps.push_back(
        {"To continue from the volume's replica instead, run",
         "muster replica promote " + shell_word(p.name) +
             (p.project == default_project ? "" : " --project " + shell_word(p.project))});
  if (p.is.of == kind::member_unstable &&
      s.row<member>({}, {p.is.location.value}).value_or(member{}).state != member_state::evacuated)
    p.steps.push_back({"While it is online, move its instances away",
                       "incus cluster evacuate " + shell_word(p.member)});
}

}  // namespace muster::problems
