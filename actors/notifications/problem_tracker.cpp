#include "actors/notifications/problem_tracker.hpp"

#include "actors/notifications/problem_texts.hpp"
#include "actors/problems/member_steps.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"

#include <ranges>

namespace muster::notifications {

namespace {

/// How long a warning must stay open, or stay resolved, before that is announced.
constexpr std::chrono::seconds settling_time(10);
/// A deleted warning counts as resolved if it is not raised again within this time.
constexpr std::chrono::seconds return_time(30);
/// How long the message about a lost member waits for its instances to start elsewhere.
constexpr std::chrono::seconds failover_time(20);
/// Up to this `cluster.healing_threshold`, the message about an offline member waits for the
/// failover.
constexpr std::uint64_t awaited_threshold_max_s = 120;
/// How long after an outage replicas and images may take to catch up.
constexpr std::chrono::minutes recovery_time(2);
/// How long an outage can delay the message about a late replica or a stalled voter.
constexpr std::chrono::minutes transient_time_max(10);

/// How long the message about a member waits for a survey, which may tell why the member is down.
constexpr std::chrono::seconds survey_time(6);

/// After this many messages of one kind about a restricted project within the window, a further
/// problem of that kind must last for the delay.
constexpr std::size_t prompt_openings_max = 2;
constexpr std::chrono::hours repetition_window(1);
constexpr std::chrono::seconds repetition_delay(600);

using problems::outage_relation;

bool is_down(const state_view& s, const member& m) {
  return problems::is_recorded_down(s, m) || m.state == member_state::returned;
}

std::string kind_name(problems::kind of) { return std::string(problems::row_of(of).name); }

/// Returns whether a worse problem of another kind has replaced the problem.
bool has_successor(const state_view& s, const open_problem& problem) {
  using problems::kind;
  const char* const worse =
      problem.kind == kind_name(kind::certificate_expiring) ? warning_type::certificate_expired
      : problem.kind == kind_name(kind::backup_overdue)     ? warning_type::vault_paused
                                                            : nullptr;
  return worse != nullptr && std::ranges::any_of(s.all<warning>(), [&](const warning& w) {
           return w.type == worse && w.status != warning_status::resolved &&
                  std::ranges::any_of(problem.warnings, [&](object_id id) {
                    // A warning that was purged matches any object.
                    return s.row<warning>({}, id).value_or(w).about == w.about;
                  });
         });
}

/// Returns whether a problem has ended. An acknowledgement ends an event, but no lasting cause.
bool has_ended(const warning& w) {
  return w.status == warning_status::resolved ||
         (w.status == warning_status::acknowledged &&
          problems::kind_of_warning(w.type).origin == problems::source::event);
}

/// Returns whether the event of a warning has happened again since the problem was announced.
bool has_recurred(const warning& w, const open_problem& problem) {
  return problems::kind_of_warning(w.type).origin == problems::source::event &&
         w.reopened_ms > problem.head.created_ms;
}

/// Returns what the operator has left to do after a problem has ended.
std::string remaining_work(const state_view& s, const open_problem& problem) {
  std::string text;
  if (problem.kind == kind_name(problems::kind::maintenance_failed) &&
      s.only<maintenance_plan>().value_or(maintenance_plan{}).has_ended())
    for (const auto& m : s.all<member>())
      if (m.state == member_state::evacuated)
        text +=
            "A member is still evacuated. Run: incus cluster restore " + shell_word(m.name) + "\n";
  return text.empty() ? "There is nothing left to do.\n" : text;
}

/// Returns whether a rolling maintenance has stopped the instance, and will start it again.
bool is_stopped_by_plan(const state_view& s, const warning& w) {
  return w.type == warning_type::stopped_by_evacuation &&
         s.only<maintenance_plan>().value_or(maintenance_plan{}).works_on(w.location);
}

/// Returns the restricted project whose users could cause the warning repeatedly, if any. The name
/// is empty if the warning has no project.
std::optional<std::string> tenant_of(const state_view& s, const warning& w) {
  if (problems::kind_of_warning(w.type).effect != problems::impact::by_cause) return std::nullopt;
  const auto name = state::project_of_warning(s, w);
  const auto in = s.by_name<project>({}, name);
  return !in || state::is_restricted(*in) ? std::optional(name) : std::nullopt;
}

/// Returns the warnings that the message about an outage describes.
std::vector<object_id> described_warnings(const state_view& s, const outage& instances) {
  auto ids = instances.explanations |
             std::views::transform([](const warning& w) { return w.head.id; }) |
             std::ranges::to<std::vector>();
  for (const auto& i : instances.failed_over)
    for (const auto& w : s.referring<warning>(by_subject(key_of(i))))
      if (problems::subject_of(w).of == problems::kind::failed_over && !has_ended(w))
        ids.push_back(w.head.id);
  return ids;
}

}  // namespace

problem_tracker::clock::duration problem_tracker::age_of(const std::string& condition) {
  const auto earlier = earlier_conditions_.find(condition);
  return now_ -
         (conditions_[condition] = earlier == earlier_conditions_.end() ? now_ : earlier->second);
}

void problem_tracker::add_outage(const state_view& s, const member& down,
                                 std::vector<announce_problem>& all) {
  const auto offline = "member " + std::to_string(down.head.id.value);
  const auto name =
      is_lost(down) || down.state == member_state::returned ? offline + " is lost" : offline;
  if (s.find(table::open_problem, {}, name) ||
      s.find(table::open_problem, {}, offline + " is lost"))
    return;
  const bool was_announced = s.find(table::open_problem, {}, offline).has_value();
  if (was_announced && age_of(name) > recovery_time) return;
  const auto instances = outage::of(s, down);
  // A failover after the first message gets a second message.
  if (was_announced && instances.failed_over.empty()) return;
  awaits_outage_message_ = true;
  auto timeout = failover_time;
  if (!instances.has_failover)
    timeout = settling_time + std::chrono::seconds(instances.threshold_s <= awaited_threshold_max_s
                                                       ? instances.threshold_s
                                                       : 0);
  const bool is_early =
      (age_of(name) < timeout && !instances.is_settled()) || age_of("leader") < survey_time;
  // A member that is back may return to service soon, and its outage would then go unreported.
  if (is_early && down.state != member_state::returned) return;
  const auto text = describe_outage(s, down, instances);
  all.push_back(
      {open_problem{{}, name, text.subject, down.id(), {}, kind_name(problems::kind::member_down)},
       text.body()});
  if (auto ids = described_warnings(s, instances);
      !ids.empty() && supports(s, feature::problem_records))
    all.push_back({open_problem{{},
                                name + " at " + std::to_string(s.applied().value),
                                text.subject,
                                {},
                                std::move(ids),
                                {},
                                true},
                   ""});
}

void problem_tracker::remember_if_lasting(const warning& w) {
  if (problems::kind_of_warning(w.type).origin != problems::source::event)
    lasting_warnings_[w.head.id] = w;
}

std::optional<warning> problem_tracker::current_warning(const state_view& s, object_id id) {
  auto w = s.row<warning>({}, id);
  if (w) remember_if_lasting(*w);
  const auto earlier = earlier_lasting_warnings_.find(id);
  if (w || earlier == earlier_lasting_warnings_.end()) return w;
  const auto& deleted = earlier->second;
  if (deleted.status == warning_status::resolved || (deleted.about.id && !s.get(deleted.about)))
    return std::nullopt;
  lasting_warnings_[id] = deleted;
  for (auto& other : s.referring<warning>(by_subject(deleted.about)))
    if (other.type == deleted.type && other.location == deleted.location) return std::move(other);
  return std::nullopt;
}

std::optional<announce_problem> problem_tracker::due_resolution(const state_view& s,
                                                                const open_problem& problem) {
  if (problem.lost_member) {
    const auto m = s.row<member>({}, {problem.lost_member.value});
    if (m && is_down(s, *m)) return std::nullopt;
    return announce_problem{problem, describe_return(s, problem.lost_member).body()};
  }
  bool was_deleted = false;
  bool was_acknowledged = false;
  bool has_returned = false;
  auto& resolved = resolved_parts_[problem.head.id];
  for (const auto id : problem.warnings) {
    const auto w = current_warning(s, id);
    const auto wait = !w && lasting_warnings_.contains(id) ? return_time : settling_time;
    was_deleted = was_deleted || !w;
    was_acknowledged = was_acknowledged || (w && w->status == warning_status::acknowledged);
    has_returned = has_returned || (w && !has_ended(*w));
    if ((!w || has_ended(*w)) && age_of("resolved " + std::to_string(id.value)) >= wait)
      resolved.insert(id);
  }
  if (resolved.size() < problem.warnings.size() || has_successor(s, problem)) return std::nullopt;
  if (has_returned)
    return announce_problem{problem,
                            "Each of these problems has ended, but some have returned, and are "
                            "reported separately. See \"muster status\".\n"};
  if (was_deleted)
    return announce_problem{
        problem, "The problem has ended, or somebody has deleted its warning or its object.\n"};
  return announce_problem{problem, was_acknowledged ? "Somebody has acknowledged the warning.\n"
                                                    : "The cause of the warning is gone. " +
                                                          remaining_work(s, problem)};
}

bool problem_tracker::is_explained_by_outage(const warning& w, clock::duration outage_age) {
  const auto relation = problems::kind_of_warning(w.type).outage;
  if (relation != outage_relation::may_follow && relation != outage_relation::transient)
    return relation == outage_relation::follows;
  const auto held = age_of("held " + w.uuid);
  return held + recovery_time >= outage_age &&
         (relation == outage_relation::may_follow || held < transient_time_max);
}

/// Returns the warnings that the operator has not heard of, by type.
/// @param outage_age of the newest outage; zero while the cluster recovers from an outage
std::map<std::string, std::vector<warning>> problem_tracker::unannounced_warnings(
    const state_view& s, std::optional<clock::duration> outage_age) {
  std::set<object_id> announced;
  for (const auto& problem : s.all<open_problem>())
    for (const auto id : problem.warnings)
      if (const auto w = current_warning(s, id);
          w && !resolved_parts_[problem.head.id].contains(id) && !has_recurred(*w, problem))
        announced.insert(w->head.id);
  std::map<std::string, std::vector<warning>> by_type;
  for (const auto& w : s.all<warning>()) {
    if (w.status != warning_status::fresh || announced.contains(w.head.id) ||
        is_stopped_by_plan(s, w))
      continue;
    const auto& row = problems::kind_of_warning(w.type);
    // Below level 12, nothing records which warnings the message about an outage has described.
    if (row.outage == outage_relation::part &&
        (row.id == problems::kind::member_down || awaits_outage_message_ ||
         !supports(s, feature::problem_records)))
      continue;
    const bool is_explained = outage_age && is_explained_by_outage(w, *outage_age);
    if (!is_explained && problems::concerns_operator(s, w)) by_type[w.type].push_back(w);
  }
  return by_type;
}

bool problem_tracker::is_repetition(const state_view& s, const std::vector<warning>& warnings) {
  for (auto& [key, recent] : openings_of_tenants_)
    std::erase_if(recent, [&](const auto& one) { return now_ - one.second > repetition_window; });
  std::erase_if(openings_of_tenants_, [](const auto& one) { return one.second.empty(); });
  return std::ranges::all_of(warnings, [&](const warning& w) {
    const auto tenant = tenant_of(s, w);
    const auto recent =
        tenant ? openings_of_tenants_.find({w.type, *tenant}) : openings_of_tenants_.end();
    return recent != openings_of_tenants_.end() && recent->second.size() >= prompt_openings_max;
  });
}

std::vector<announce_problem> problem_tracker::due(const state_view& s,
                                                   const std::set<member_id>& reachable,
                                                   clock::time_point now) {
  now_ = now;
  earlier_conditions_ = std::exchange(conditions_, {});
  earlier_lasting_warnings_ = std::exchange(lasting_warnings_, {});
  awaits_outage_message_ = false;
  age_of("leader");
  std::vector<announce_problem> all;
  std::erase_if(resolved_parts_,
                [&](const auto& one) { return !s.row<open_problem>({}, one.first); });
  std::optional<clock::duration> outage_age;
  for (const auto& m : s.all<member>()) {
    if (!reachable.contains(m.id()) || is_down(s, m))
      outage_age = std::min(outage_age.value_or(clock::duration::max()),
                            age_of((is_lost(m) ? "lost " : "missing ") + m.name));
    // The member is about to be recorded as offline.
    if (!reachable.contains(m.id()) && !is_down(s, m) &&
        age_of("missing " + m.name) < recovery_time)
      awaits_outage_message_ = true;
    if (!is_down(s, m)) continue;
    outage_explains_until_ = now + recovery_time;
    // A planned reboot is no outage. If the member stays away, the plan fails with a warning.
    if (!problems::is_expected_down(s, m)) add_outage(s, m, all);
  }
  for (const auto& problem : s.all<open_problem>())
    if (auto one = due_resolution(s, problem)) all.push_back(*std::move(one));
  if (!outage_age && now < outage_explains_until_) outage_age.emplace();
  for (const auto& [type, warnings] : unannounced_warnings(s, outage_age)) {
    open_problem problem{{},
                         "warning " + warnings.front().uuid + " " +
                             std::to_string(warnings.front().head.modified.value)};
    clock::duration oldest{};
    for (const auto& w : warnings) {
      oldest = std::max(oldest, age_of(w.uuid));
      problem.warnings.push_back(w.head.id);
    }
    if (oldest < (is_repetition(s, warnings) ? repetition_delay : settling_time)) continue;
    for (const auto& w : warnings) {
      remember_if_lasting(w);  // the warning may be deleted before the next pass
      if (const auto tenant = tenant_of(s, w))
        openings_of_tenants_[{type, *tenant}].try_emplace(problem.name, now);
    }
    const auto text = describe_warnings(s, warnings);
    problem.subject = text.subject;
    problem.kind = problems::kind_of_warning(type).name;
    all.push_back({problem, text.body()});
  }
  return all;
}

}  // namespace muster::notifications
