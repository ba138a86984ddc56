#include "actors/notifications/problem_tracker.hpp"

#include "actors/notifications/problem_texts.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/config_key.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::notifications {

namespace {

/// How long a warning must stay open, or stay resolved, before that is announced.
constexpr std::chrono::seconds settling_time(10);
/// How long the message about a lost member waits for its instances to start elsewhere.
constexpr std::chrono::seconds failover_time(20);
/// Up to this `cluster.healing_threshold`, the message about an offline member waits for the
/// failover.
constexpr std::uint64_t awaited_threshold_max_s = 120;
/// How long after an outage replicas and images may take to catch up.
constexpr std::chrono::minutes recovery_time(2);

bool is_down(const state_view& s, const member& m) {
  return is_lost(m) || m.state == member_state::returned ||
         s.row<member_standing>({}, m.head.id).value_or(member_standing{}).is_offline;
}

/// Returns whether the message about an outage always covers warnings of this type.
bool is_part_of_outage(std::string_view type) {
  return values::is_one_of(type, {warning_type::member_down, "Instance went on from a replica"});
}

/// Returns whether warnings of this type are to be expected for as long as a member is down.
bool follows_from_outage(std::string_view type) {
  return values::is_one_of(
      type, {warning_type::image_copies_missing, warning_type::change_missed,
             warning_type::voter_stalled, warning_type::certificate_missed,
             "Former files of a storage volume are kept", "Networks do not reach a member"});
}

/// Returns whether the beginning of an outage is one of several causes of this type.
bool may_follow_from_outage(std::string_view type) {
  return values::is_one_of(
      type, {warning_type::failover_impossible, "Application is not as its profile says"});
}

}  // namespace

problem_tracker::clock::duration problem_tracker::age_of(const std::string& condition) {
  const auto earlier = earlier_conditions_.find(condition);
  return now_ -
         (conditions_[condition] = earlier == earlier_conditions_.end() ? now_ : earlier->second);
}

std::optional<announce_problem> problem_tracker::due_for_outage(const state_view& s,
                                                                const member& down) {
  const auto offline = "member " + std::to_string(down.head.id.value);
  const auto name =
      is_lost(down) || down.state == member_state::returned ? offline + " is lost" : offline;
  if (s.find(table::open_problem, {}, name) ||
      s.find(table::open_problem, {}, offline + " is lost"))
    return std::nullopt;
  const bool was_announced = s.find(table::open_problem, {}, offline).has_value();
  if (was_announced && age_of(name) > recovery_time) return std::nullopt;
  const auto instances = outage::of(s, down);
  // A failover after the first message gets a second message.
  if (was_announced && instances.failed_over.empty()) return std::nullopt;
  auto timeout = failover_time;
  if (!instances.has_failover)
    timeout = settling_time + std::chrono::seconds(instances.threshold_s <= awaited_threshold_max_s
                                                       ? instances.threshold_s
                                                       : 0);
  if (age_of(name) < timeout && !instances.is_settled()) return std::nullopt;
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
  auto& resolved = resolved_parts_[problem.head.id];
  for (const auto id : problem.warnings) {
    const auto w = s.row<warning>({}, id);
    was_deleted = was_deleted || !w;
    if ((!w || w->status == warning_status::resolved) &&
        age_of("resolved " + std::to_string(id.value)) >= settling_time)
      resolved.insert(id);
  }
  if (resolved.size() < problem.warnings.size()) return std::nullopt;
  return announce_problem{
      problem, was_deleted ? "Somebody has deleted the warning, or the affected object.\n"
                           : "The cause of the warning is gone. There is nothing left to do.\n"};
}

/// Returns the warnings that the operator has not heard of, by type.
/// @param outage_age of the newest outage; zero while the cluster recovers from an outage
std::map<std::string, std::vector<warning>> problem_tracker::unannounced_warnings(
    const state_view& s, std::optional<clock::duration> outage_age) {
  std::set<object_id> announced;
  for (const auto& problem : s.all<open_problem>())
    for (const auto id : problem.warnings)
      if (!resolved_parts_[problem.head.id].contains(id)) announced.insert(id);
  std::map<std::string, std::vector<warning>> by_type;
  for (const auto& w : s.all<warning>()) {
    if (w.status != warning_status::fresh || announced.contains(w.head.id) ||
        is_part_of_outage(w.type))
      continue;
    const bool is_explained =
        outage_age &&
        (follows_from_outage(w.type) || (may_follow_from_outage(w.type) &&
                                         age_of("held " + w.uuid) + recovery_time >= *outage_age));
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
  std::erase_if(resolved_parts_,
                [&](const auto& one) { return !s.row<open_problem>({}, one.first); });
  std::optional<clock::duration> outage_age;
  for (const auto& m : s.all<member>()) {
    if (!reachable.contains(m.id()) || is_down(s, m))
      outage_age = std::min(outage_age.value_or(clock::duration::max()),
                            age_of((is_lost(m) ? "lost " : "missing ") + m.name));
    if (!is_down(s, m)) continue;
    outage_explains_until_ = now + recovery_time;
    // A planned reboot is no outage. If the member stays away, the plan fails with a warning.
    if (s.only<maintenance_plan>().value_or(maintenance_plan{}).works_on(m.id()) && !is_lost(m))
      continue;
    if (auto one = due_for_outage(s, m)) all.push_back(*std::move(one));
  }
  for (const auto& problem : s.all<open_problem>())
    if (auto one = due_resolution(s, problem)) all.push_back(*std::move(one));
  if (!outage_age && now < outage_explains_until_) outage_age.emplace();
  for (const auto& [type, warnings] : unannounced_warnings(s, outage_age)) {
    open_problem problem{
        {}, "warning " + warnings.front().uuid + " " + std::to_string(warnings.front().count)};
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
