#include "actors/notifications/problem_tracker.hpp"

#include "actors/notifications/problem_texts.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/config_key.hpp"
#include "schemas/intent.hpp"

namespace muster::notifications {

namespace {

/// How long a warning must stay open, or stay resolved, before that is announced.
constexpr std::chrono::seconds settling_time(10);
/// How long the message about a lost member waits for its instances to start elsewhere.
constexpr std::chrono::seconds failover_time(20);
/// How long that message waits at most for the failover to begin.
constexpr std::uint64_t threshold_seconds_max = 600;
/// How long after an outage replicas and images may take to catch up.
constexpr std::chrono::minutes recovery_time(2);

bool is_down(const state_view& s, const member& m) {
  return is_lost(m) || m.state == member_state::returned ||
         s.row<member_standing>({}, m.head.id).value_or(member_standing{}).is_offline;
}

/// Returns whether the message about an outage always covers warnings of this type.
bool is_part_of_outage(std::string_view type) {
  return values::is_one_of(type, {state::member_offline, "Instance went on from a replica"});
}

/// Returns whether the outage of any member can cause warnings of this type on other members.
bool may_follow_from_outage(std::string_view type) {
  return values::is_one_of(
      type,
      {state::failover_impossible, state::few_copies, state::missing_change, state::voter_stalled,
       state::certificate_missed, "Application is not as its profile says",
       "Former files of a storage volume are kept", "Networks do not reach a member"});
}

}  // namespace

problem_tracker::clock::duration problem_tracker::age_of(const std::string& condition) {
  const auto earlier = earlier_conditions_.find(condition);
  return now_ -
         (conditions_[condition] = earlier == earlier_conditions_.end() ? now_ : earlier->second);
}

std::optional<announce_problem> problem_tracker::due_for_outage(const state_view& s,
                                                                const member& down) {
  const auto name = "member " + std::to_string(down.head.id.value);
  if (s.find(table::open_problem, {}, name)) return std::nullopt;
  const auto instances = outage::of(s, down);
  const bool has_failover = is_lost(down) || down.state == member_state::returned;
  const auto threshold =
      units::number(value_in(s.only<server_config>().value_or(server_config{}).config,
                             "cluster.healing_threshold"))
          .value_or(0);
  const auto timeout =
      has_failover
          ? failover_time
          : std::chrono::seconds(std::min(threshold, threshold_seconds_max)) + settling_time;
  if (age_of(has_failover ? name + " is lost" : name) < timeout && !instances.is_settled())
    return std::nullopt;
  const auto text = describe_outage(s, down, instances);
  return announce_problem{open_problem{{}, name, text.subject, down.id()}, text.body()};
}

std::optional<announce_problem> problem_tracker::due_resolution(const state_view& s,
                                                                const open_problem& problem) {
  if (problem.lost_member) {
    const auto m = s.row<member>({}, {problem.lost_member.value});
    if (m && is_down(s, *m)) return std::nullopt;
    return announce_problem{problem, describe_return(s, problem.lost_member).body()};
  }
  bool was_deleted = false;
  for (const auto id : problem.warnings) {
    const auto w = s.row<warning>({}, id);
    if (w && w->status != warning_status::resolved) return std::nullopt;
    was_deleted = was_deleted || !w;
  }
  if (age_of(problem.name + " is resolved") < settling_time) return std::nullopt;
  return announce_problem{
      problem, was_deleted ? "The warning was deleted, or the object that it was about.\n"
                           : "The cause of the warning is gone. There is nothing left to do.\n"};
}

/// Returns the warnings that the operator has not heard of, by type.
std::map<std::string, std::vector<warning>> problem_tracker::unannounced_warnings(
    const state_view& s, bool has_outage) {
  std::set<object_id> announced;
  for (const auto& problem : s.all<open_problem>())
    announced.insert(problem.warnings.begin(), problem.warnings.end());
  std::map<std::string, std::vector<warning>> by_type;
  for (const auto& w : s.all<warning>()) {
    if (w.status != warning_status::fresh || announced.contains(w.head.id) ||
        is_part_of_outage(w.type))
      continue;
    const bool is_explained = has_outage && may_follow_from_outage(w.type);
    if (!is_explained && state::affects_cluster_health(s, w)) by_type[w.type].push_back(w);
  }
  return by_type;
}

std::vector<announce_problem> problem_tracker::due(const state_view& s,
                                                   const std::set<member_id>& reachable,
                                                   clock::time_point now) {
  now_ = now;
  earlier_conditions_ = std::exchange(conditions_, {});
  std::vector<announce_problem> all;
  bool is_member_missing = false;
  for (const auto& m : s.all<member>()) {
    is_member_missing = is_member_missing || !reachable.contains(m.id());
    if (!is_down(s, m)) continue;
    outage_explains_until_ = now + recovery_time;
    if (auto one = due_for_outage(s, m)) all.push_back(*std::move(one));
  }
  for (const auto& problem : s.all<open_problem>())
    if (auto one = due_resolution(s, problem)) all.push_back(*std::move(one));
  for (const auto& [type, warnings] :
       unannounced_warnings(s, is_member_missing || now < outage_explains_until_)) {
    open_problem problem{{}, "warning " + warnings.front().uuid};
    clock::duration oldest{};
    for (const auto& w : warnings) {
      oldest = std::max(oldest, age_of(w.uuid));
      problem.warnings.push_back(w.head.id);
    }
    if (oldest < settling_time) continue;
    const auto text = describe_warnings(s, warnings);
    problem.subject = text.subject;
    all.push_back({problem, text.body()});
  }
  return all;
}

}  // namespace muster::notifications
