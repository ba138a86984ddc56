#include "actors/notifications/problem_texts.hpp"

#include "actors/events/narration.hpp"
#include "actors/node/join_token.hpp"
#include "actors/problems/member_steps.hpp"
#include "actors/problems/problem_list.hpp"
#include "actors/state/cluster/kept_events.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"

#include <ranges>

namespace muster::notifications {

namespace {

using events::quoted_for_log;

/// Returns one line for each item, and a count instead of the items beyond the first 50.
std::string bullet_list(const auto& items, const auto& describe) {
  constexpr std::size_t items_max = 50;
  std::string text;
  for (std::size_t i = 0; i < std::min(items.size(), items_max); ++i)
    text += "\n- " + describe(items[i]);
  return items.size() > items_max
             ? text + "\n- and " + std::to_string(items.size() - items_max) + " more"
             : text;
}

std::string instance_count(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " instance" : " instances");
}

std::string quoted_member(const state_view& s, member_id id) {
  return quoted_for_log(s.row<member>({}, {id.value}).value_or(member{}).name);
}

bool awaits_start(const instance& i) {
  return intent_of(i) == power::running && i.status != instance_status::running;
}

std::string instance_name(const state_view& s, const instance& i) {
  return events::describe_object(state::path_of(s, i));
}

/// Returns the paths of the instances that have failed over since the member was declared lost.
std::set<std::string> failovers_from(const state_view& s, const member& down) {
  std::set<std::string> paths;

  const auto kept = state::kept_in(s);
  const auto own_path = state::path_of(s, down);
  for (auto number = kept.last; number >= kept.first; --number) {
    const auto e = state::find_event(s, number).value_or(event{});
    if (e.action == "cluster-member-healed" && e.source == own_path) break;
    if (e.action == "instance-migrated" && value_in(e.context, "from") == down.name)
      paths.insert(e.source);
  }
  return paths;
}

std::string server_key(const state_view& s, const char* key) {
  return value_in(s.only<server_config>().value_or(server_config{}).config, key);
}

/// Returns a cause as one line, in which quotes need no escapes.
std::string as_line(const std::string& cause) {
  return text_rules::is_line(cause) ? cause : quoted_for_log(cause);
}

/// Returns the distinct steps of the problems, with each command on a line of its own.
std::string steps_text(const std::vector<problems::problem>& all) {
  constexpr std::size_t steps_max = 30;
  std::vector<problems::step> steps;
  for (const auto& p : all)
    for (const auto& one : p.steps)
      if (steps.size() < steps_max && std::ranges::count(steps, one) == 0) steps.push_back(one);
  std::string text;
  for (std::size_t n = 0; n < steps.size(); ++n) {
    if (n == 0 || steps[n].text != steps[n - 1].text)
      text += (n == 0 ? "- " : "\n- ") + steps[n].text + (steps[n].command.empty() ? "." : ":");
    if (!steps[n].command.empty()) text += "\n    " + steps[n].command;
  }
  return text;
}

/// Returns the latest message of each type of the instance's open warnings, which tell of lost
/// writes and of obstacles.
std::string warnings_about(const state_view& s, const instance& i, bool has_failed_over) {
  std::map<std::string, warning> latest;
  for (const auto& w : s.referring<warning>(by_subject(key_of(i))))
    if (w.status == warning_status::fresh &&
        (w.type == warning_type::failover_impossible) != has_failed_over &&
        w.last_seen_ms >= latest[w.type].last_seen_ms)
      latest[w.type] = w;
  std::string text;
  for (const auto& [type, w] : latest) text += ". " + as_line(w.message);
  return text;
}

std::string restore_command(const member& m) { return "\"incus cluster restore " + m.name + "\""; }

}  // namespace

outage outage::of(const state_view& s, const member& down) {
  outage found;
  found.has_failover = is_lost(down) || down.state == member_state::returned;
  found.threshold_s = units::number(server_key(s, "cluster.healing_threshold")).value_or(0);
  for (auto& w : s.referring<warning>(by_subject({})))
    if (w.location == down.id() && w.status != warning_status::resolved &&
        problems::explains_outage(problems::subject_of(w).of))
      found.explanations.push_back(std::move(w));
  const auto moved = found.has_failover ? failovers_from(s, down) : std::set<std::string>{};
  for (auto& i : s.all<instance>()) {
    if (i.owner != down.id()) {
      if (moved.contains(state::path_of(s, i))) found.failed_over.push_back(std::move(i));
    } else if (fence::wants_healing(s, i) && i.status != instance_status::error) {
      found.waiting.push_back(std::move(i));
    } else if (workflows::application_managing(s, i)) {
      found.of_applications.push_back(std::move(i));
    } else if (intent_of(i) != power::stopped || i.status == instance_status::error) {
      found.unprotected.push_back(std::move(i));
    }
  }
  return found;
}

bool outage::is_settled() const {
  return waiting.empty() && std::ranges::none_of(failed_over, awaits_start);
}

problem_text describe_outage(const state_view& s, const member& down, const outage& instances) {
  const auto name = "Cluster member " + quoted_for_log(down.name);
  const auto since_ms =
      s.row<member_standing>({}, down.head.id).value_or(member_standing{}).silent_since_ms;
  const auto since = since_ms == 0 ? "" : " at " + node::rfc3339(since_ms).substr(0, 19) + "Z";
  const bool was_evacuated = down.state == member_state::evacuated && !instances.has_failover;
  const auto is = problems::stored_outage(s, down);
  problem_text text{name + (was_evacuated ? " is down after its evacuation" : " is down"),
                    name + " (" + down.address + ") stopped responding" + since + ".", is.action,
                    steps_text({is})};
  for (const auto& w : instances.explanations)
    text.what_happened += " Cause: " + as_line(w.message) + ".";
  if (down.state == member_state::returned)
    text.what_happened += " The member is back, and returns to service when it is stable.";
  const auto name_of = [&](const instance& i) { return instance_name(s, i); };
  if (!instances.failed_over.empty()) {
    text.subject += ", " + instance_count(instances.failed_over.size()) + " failed over";
    text.what_muster_did += " These instances have failed over:" +
                            bullet_list(instances.failed_over, [&](const instance& i) {
                              const char* const state = awaits_start(i) ? " has not started yet on "
                                                        : i.status == instance_status::running
                                                            ? " runs on "
                                                            : " is now on ";
                              return instance_name(s, i) + state + quoted_member(s, i.owner) +
                                     warnings_about(s, i, true);
                            });
  }
  if (const auto left = instances.waiting.size() + instances.unprotected.size(); left != 0)
    text.subject += ", " + instance_count(left) + " unavailable";
  if (!instances.waiting.empty())
    text.what_to_do +=
        "\n\nThese protected instances have not failed over so far; \"muster replica list\" shows "
        "why:" +
        bullet_list(instances.waiting, [&](const instance& i) {
          return instance_name(s, i) + warnings_about(s, i, false);
        });
  if (!instances.unprotected.empty())
    text.what_to_do += (std::ranges::all_of(instances.unprotected, problems::lacks_files)
                            ? "\n\nThese instances stay unavailable until you act:"
                            : "\n\nThese instances are not protected, and stay unavailable until "
                              "the server is back:") +
                       bullet_list(instances.unprotected, name_of);
  if (!instances.of_applications.empty())
    text.what_muster_did +=
        "\n\nThese replicas of applications are replaced on other members, unless they hold data "
        "or a fixed address; see \"muster app status\":" +
        bullet_list(instances.of_applications, name_of);
  if (!instances.waiting.empty() && !instances.has_failover && problems::will_fail_over(s, down))
    text.what_muster_did += "\n\nThe failover begins when the member has been silent for " +
                            std::to_string(instances.threshold_s) + " s.";
  return text;
}

problem_text describe_return(const state_view& s, member_id was_down) {
  const auto back = s.row<member>({}, {was_down.value});
  if (!back)
    return {"", "The member was removed from the cluster, or replaced.",
            "muster no longer waits for the member.",
            "See \"muster history\" for what became of the member's instances. Instances without a "
            "replica or a shared disk have to be restored from a backup."};
  problem_text text{"", "Cluster member " + quoted_for_log(back->name) + " is online again.",
                    "The member is in service.", "Nothing."};
  if (back->state != member_state::created) {
    text.what_muster_did = "The member stays evacuated.";
    text.what_to_do = "Run " + restore_command(*back) + ", unless the restore has begun.";
  } else if (std::ranges::any_of(s.all<instance>(), [&](const instance& i) {
               return i.owner != was_down && origin_of(s, i) == was_down;
             })) {
    text.what_to_do = "Check \"incus warning list\" for lost writes.";
    if (units::is_true(server_key(s, "cluster.healing_failback")))
      text.what_muster_did += " Its instances are moving back.";
    else
      text.what_to_do +=
          " To move the member's instances back, run " + restore_command(*back) + ".";
  }
  return text;
}

problem_text describe_warnings(const state_view& s, const std::vector<warning>& warnings) {
  const auto subject_of = [&](const warning& w) {
    const auto about = w.about.id ? s.get(w.about) : nullptr;
    if (about && w.about.where == table::delivery_cursor) return quoted_for_log(name_of(*about));
    const auto path = about ? state::path_of(s, *about) : "";
    const auto object = path.empty() ? "" : events::describe_object(path);
    return w.location && w.about.where != table::member
               ? object + (object.empty() ? "member " : " on ") + quoted_member(s, w.location)
               : object;
  };
  const auto problem_of = [&](const warning& w) { return problems::problem_of(s, w); };
  const auto all = warnings | std::views::transform(problem_of) | std::ranges::to<std::vector>();
  const auto& title = all.front().title;
  const auto which = warnings.size() == 1 ? subject_of(warnings.front())
                                          : std::to_string(warnings.size()) + " warnings";
  return {
      which.empty() ? title : title + ": " + which,
      title + "." +
          bullet_list(warnings,
                      [&](const warning& w) {
                        const auto subject = subject_of(w);
                        return subject + (subject.empty() ? "" : ": ") + as_line(w.message);
                      }),
      all.front().action +
          " The cluster is degraded, and another message follows when this problem is resolved.",
      steps_text(all)};
}

std::string quorum_loss_subject(const std::string& member_name) {
  return "Cluster member " + quoted_for_log(member_name) + " has no quorum";
}

problem_text describe_quorum_loss(const std::string& member_name,
                                  const std::vector<problems::problem>& all) {
  auto of_members = all;
  std::erase_if(of_members, [](const problems::problem& p) {
    return !p.is.location || p.is.of == problems::kind::replica_late;
  });
  return {
      quorum_loss_subject(member_name),
      quorum_loss_subject(member_name) + "." +
          bullet_list(of_members, [](const auto& p) { return as_line(problems::summary_of(p)); }),
      std::string(problems::row_of(problems::kind::no_quorum).action) +
          " If failover is enabled, they stop their "
          "protected instances, so that no instance runs twice. Other instances keep running.",
      steps_text(of_members)};
}

}  // namespace muster::notifications
