#include "actors/workflows/rollouts/rollout.hpp"

#include "actors/instances/applications/program_exit.hpp"
#include "actors/workflows/rollouts/data_placement.hpp"
#include "actors/workflows/rollouts/replica_spreading.hpp"
#include "actors/workflows/rollouts/replica_steps.hpp"
#include "actors/workflows/rollouts/succession.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
constexpr auto after_a_failed_step = 10s;
/// Consecutive failed steps after which the rollout counts as failed.
constexpr std::size_t failed_steps_max = 3;
/// Exits of a new replica's program after which the rollout counts as failed.
constexpr std::uint64_t exits_max = 4;

std::optional<warning> find_open_warning(const state_view& s, std::string_view type,
                                         const row_key& about) {
  for (auto& w : s.referring<warning>(by_subject(about)))
    if (w.type == type && w.status != warning_status::resolved) return std::move(w);
  return std::nullopt;
}

bool is_on_offline_member(const state_view& s, const instance& i) {
  return s.row<member_standing>({}, {i.owner.value}).value_or(member_standing{}).is_offline;
}

bool is_on_evacuated_member(const state_view& s, const instance& i) {
  return !may_receive(s.row<member>({}, {i.owner.value}).value_or(member{}));
}

/// Returns whether a user has stopped the replica. Always false with `boot.autorestart=false`,
/// because the program may then have exited by itself, and a replacement would exit as well.
bool was_stopped(const state_view& s, const instance& i) {
  return !move_state_of(i).is_meant_to_run() && i.status == instance_status::stopped &&
         !has_never_run(i) &&
         units::flag(value_in(expand(s, i).config, "boot.autorestart")).value_or(true);
}

/// Returns a load balancer port that is closed on `successor` but open on a serving replica of
/// another version; empty if there is none.
std::string port_lost_by(const instance& successor, const std::vector<instance>& serving) {
  for (const auto& port : units::words(value_in(successor.config, closed_ports_key)))
    for (const auto& other : serving)
      if (value_in(other.config, replica_version_key) !=
              value_in(successor.config, replica_version_key) &&
          std::ranges::count(units::words(value_in(other.config, closed_ports_key)), port) == 0)
        return port;
  return {};
}

/// Returns whether the step updates replicas to a new revision, as opposed to maintaining their
/// number.
bool is_update_step(const rollout_step& step, std::size_t wanted,
                    const std::vector<application_replica>& all) {
  const auto present = static_cast<std::size_t>(std::ranges::count_if(all, [](const auto& r) {
    return !r.is_member_offline && !r.is_broken && !r.is_retiring && !r.is_displaced;
  }));
  if (step.adds) return present >= wanted && !step.adds_last_good;
  return present == wanted && std::ranges::any_of(all, [&](const application_replica& r) {
           return step.retires == r.id && r.serves && !r.is_displaced;
         });
}

/// Finds a revision to fall back to if no revision is marked as `has_served` yet. Returns an
/// earlier revision that has a serving replica, with `has_served` set. This case arises if an
/// update arrives before the application's first replicas have served for
/// `application.min_healthy`.
std::optional<application_revision> overtaken_revision(const state_view& s,
                                                       std::vector<application_revision> stored,
                                                       const std::vector<instance>& replicas) {
  if (stored.empty() || std::ranges::any_of(stored, &application_revision::has_served))
    return std::nullopt;
  const auto target = stored.back().version;
  std::ranges::reverse(stored);
  for (auto& revision : stored) {
    revision.has_served = revision.version != target && revision.failure.empty() &&
                          std::ranges::any_of(replicas, [&](const instance& i) {
                            return has_version(i, revision) && is_serving(s, i);
                          });
    if (revision.has_served) return revision;
  }
  return std::nullopt;
}

/// Returns whether a replica that held the application's data has lost its files. Such an instance
/// must stay in the cluster state, because it may be the only reference to the last copy of the
/// data, which is on another member or in a backup vault.
bool has_lost_its_data(const state_view& s, const profile& application, const instance& i) {
  return i.status == instance_status::error &&
         exclusive_resources_of(s, application, i).holds_data();
}

/// Returns a message about a replica that does not serve, but is not replaced because it holds the
/// application's data or its fixed address. Returns an empty string if there is no such replica.
std::string stranded_replica(const state_view& s, const profile& application,
                             const std::vector<instance>& replicas) {
  for (const auto& i : replicas) {
    const bool is_left_behind =
        s.row<member>({}, {i.owner.value}).value_or(member{}).state == member_state::evacuated;
    const bool is_lost = is_on_offline_member(s, i) || has_lost_its_data(s, application, i);
    if (is_lost || was_stopped(s, i) || is_left_behind)
      return i.name + " does not serve (" + why_not_serving(s, i) +
             "). It is not replaced, as it holds the application's data or address" +
             (is_lost ? R"(. If its files do not return, use "muster replica promote" or )"
                        R"("muster vault restore")"
                      : "");
  }
  return {};
}

}  // namespace

std::string open_warning(const state_view& s, std::string_view type, const row_key& about) {
  return find_open_warning(s, type, about).value_or(warning{}).message;
}

std::string failure_text(const profile& p, const application_revision& failed) {
  return "Failed to roll out revision " + std::to_string(failed.number()) + ": " + failed.failure +
         ". Correct the profile, or run \"muster app undo " + p.name + "\"";
}

std::string why_not_serving(const state_view& s, const instance& replica) {
  if (is_serving(s, replica)) return {};
  if (is_on_offline_member(s, replica)) return "its member is offline";
  if (replica.config.contains(replica_leaves_key)) return "it is being retired";
  if (replica.status == instance_status::error) return "its files are lost";
  if (replica.status == instance_status::frozen) return "it is paused";
  if (has_never_run(replica) || replica.status == instance_status::creating)
    return "it has not started";
  if (replica.wanted == power::stopped) return "it is stopped";
  if (value_in(replica.config, health_key) == "unhealthy") return "its health check fails";
  if (find_open_warning(s, warning_type::application_exits, key_of(replica)))
    return "its program keeps exiting";
  const auto unready = value_in(replica.config, unready_key);
  return unready.empty() ? "its health check has not passed yet" : unready;
}

/// The state of an application and its replicas, as one call of `reconcile` sees it.
struct rollout::observation {
  const state_view& s;
  const profile& application;
  const application_settings& settings;
  application_revision target;
  std::optional<application_revision> last_good{};
  std::vector<instance> rows{};
  std::vector<instance> serving{};
  /// The state of each instance in `rows`, in the same order.
  std::vector<application_replica> replicas{};
  rollout_policy policy{};
};

void rollout::report(const profile& p, const std::string& text, bool needs_operator) {
  if (open_warning(*ctx_.server().local_view(), warning_type::application_degraded, key_of(p)) ==
      text)
    return;
  const auto by = internal_caller("application");
  ignore_error(
      text.empty()
          ? ctx_.submit(by, settle_warning{warning_type::application_degraded, {}, key_of(p)})
          : ctx_.submit(by, raise_warning{warning_type::application_degraded,
                                          {},
                                          key_of(p),
                                          text,
                                          severity::high,
                                          needs_operator}),
      "the next reconciliation finds the same difference");
}

/// Records the result of the step that has finished, if any. Returns false while a step is still
/// running.
void rollout::finish_step(const status& done) {
  is_in_step_ = false;
  step_failure_ = done ? "" : done.error().detail;
  step_lacks_members_ = !done && done.error().code == errc::unavailable;
  failed_steps_ = done ? 0 : failed_steps_ + 1;
  if (!done) not_before_ = clock::now() + after_a_failed_step;
  if (adds_last_good_ && failed_steps_ >= failed_steps_max) {
    lacks_last_good_ = true;
    failed_steps_ = 0;
  }
}

/// Returns the revision that the replicas are to have, and stores it first if it is new. While the
/// profile's image does not exist, the replicas keep the latest stored revision.
std::optional<application_revision> rollout::target_revision(const state_view& s, const profile& p,
                                                             const application_settings& settings,
                                                             std::string& problem) {
  const auto stored = revisions_of(s, p);
  auto described = described_revision(s, p);
  if (!described && settings.replicas != 0) problem = described.error().detail;
  if (!stored.empty() &&
      (!described || settings.is_paused || described->version == stored.back().version))
    return stored.back();
  if (!described && settings.replicas == 0) return application_revision{};
  if (!described) {
    report(p, problem);
    lacks_image_ = !open_warning(s, warning_type::application_degraded, key_of(p)).empty();
    return std::nullopt;
  }
  if (!supports(s, feature::application_revisions)) return *described;
  described->head.id = {stored.empty() ? 1 : stored.back().number() + 1};
  if (!stored.empty()) inherit_data(s, stored.back(), *described);
  report(p, "");  // resolves the warning, which was about the previous revision
  if (const auto done = ctx_.submit(internal_caller("application"), record_revision{*described});
      !done)
    report(p, "Failed to store a new revision: " + done.error().detail);
  else
    ctx_.log("info", "Rolling out revision " + std::to_string(described->number()) +
                         " of application " + project_name(s, p.head.project) + "/" + p.name);
  return std::nullopt;
}

/// Fills in the state of each replica in `seen`. A new replica counts as serving only after it has
/// been ready for a while, because a replica without a health check looks ready even if it is about
/// to exit.
void rollout::observe_replicas(observation& seen) {
  decltype(serving_since_) still;
  decltype(awaited_since_) awaited;
  const auto now = clock::now();
  // After a power cut, a replica's record says "running" until its member has corrected the record.
  constexpr auto correction_time = 5s;
  std::erase_if(last_offline_, [&](const auto& one) { return now - one.second > correction_time; });
  for (const auto& i : seen.rows)
    if (is_serving(seen.s, i)) seen.serving.push_back(i);
  for (const auto& i : seen.rows) {
    auto& r = seen.replicas.emplace_back(application_replica{i.head.id, i.owner});
    const bool is_evacuated = is_on_evacuated_member(seen.s, i);
    r.is_current = has_version(i, seen.target);
    r.is_last_good = !r.is_current && seen.last_good && has_version(i, *seen.last_good);
    r.is_member_offline = is_on_offline_member(seen.s, i) ||
                          (seen.policy.holds_exclusive_resources && seen.settings.replicas != 0 &&
                           (is_evacuated || has_lost_its_data(seen.s, seen.application, i)));
    r.is_displaced =
        is_evacuated || was_stopped(seen.s, i) || i.config.contains(replica_displaced_key);
    r.is_broken = i.status == instance_status::error && !r.is_member_offline;
    r.is_retiring = i.config.contains(replica_leaves_key);
    if (is_on_offline_member(seen.s, i)) last_offline_[r.id] = now;
    if (is_serving(seen.s, i) && !last_offline_.contains(r.id)) {
      // A new leader assumes that the replica has been serving since its record last changed.
      const std::chrono::milliseconds unchanged(wall_ms() -
                                                std::min(wall_ms(), i.head.modified_ms));
      const std::pair run{i.head.id, i.last_used_ms};
      const auto since = still[run] =
          serving_since_.try_emplace(run, now - unchanged).first->second;
      const auto needed =
          seen.settings.min_healthy.value_or(i.config.contains(health_key) ? 1s : 5s);
      r.serves = !r.is_current || (now - since > needed && port_lost_by(i, seen.serving).empty());
      if (now - since <= needed) continue;
    }
    if (r.serves || r.is_member_offline || r.is_displaced) continue;
    awaited[r.id] = awaited_since_.try_emplace(r.id, now).first->second;
    const auto exits = find_open_warning(seen.s, warning_type::application_exits, key_of(i));
    r.is_overdue = now - awaited[r.id] > seen.settings.timeout ||
                   value_in(i.config, health_key) == "unhealthy" ||
                   (exits && exits->count >= exits_max) ||
                   (has_never_run(i) && failed_steps_ >= failed_steps_max);
    // Move the recorded start of the wait far into the past, so that the replica still counts as
    // overdue in later calls.
    if (r.is_overdue) awaited[r.id] = clock::time_point{} - seen.settings.timeout;
  }
  serving_since_ = std::move(still);
  awaited_since_ = std::move(awaited);
}

/// Returns why a replica of the wanted revision holds up the rollout, or an empty text.
std::string rollout::stall_reason(const observation& seen) const {
  for (std::size_t n = 0; n < seen.rows.size(); ++n) {
    const auto& r = seen.replicas[n];
    const auto& i = seen.rows[n];
    if (!r.is_current || !r.is_overdue || r.is_retiring) continue;
    auto why =
        has_never_run(i) && !step_failure_.empty() ? step_failure_ : why_not_serving(seen.s, i);
    if (why.empty()) why = "port " + port_lost_by(i, seen.serving) + " does not answer";
    return i.name + " does not serve (" + why + "). See \"muster logs " + i.name + "\"";
  }
  // A replica that waits to be replaced in place keeps its record, but no longer counts.
  const auto staying = std::ranges::count_if(
      seen.rows, [](const instance& i) { return !i.config.contains(replica_successor_key); });
  const bool lacks_replicas = std::cmp_less(staying, seen.settings.replicas);
  return failed_steps_ >= failed_steps_max && !adds_last_good_ && lacks_replicas ? step_failure_
                                                                                 : "";
}

/// Stores in the revision whether its replicas have served, whether its rollout has failed, and
/// where the application's data is. Returns whether the stored revision was already up to date.
bool rollout::store_progress(const observation& seen, const std::string& stall) {
  if (seen.target.number() == 0) return true;
  auto next = seen.target;
  record_data_locations(seen.s, seen.application, seen.rows, next);
  if (seen.serving.size() >= seen.settings.replicas) forget_lost_data(seen.s, next);
  const auto proven = static_cast<std::size_t>(std::ranges::count_if(
      seen.replicas, [](const application_replica& r) { return r.is_current && r.serves; }));
  const bool is_undone = seen.policy.stops_first && seen.policy.rolls_back && seen.last_good;
  if (proven != 0 && proven >= seen.settings.replicas) next.has_served = true;
  if (next.has_served || (stall.empty() && proven != 0 && !is_undone))
    next.failure.clear();
  else if (next.failure.empty())
    next.failure = stall;
  if (next == seen.target) return true;
  const auto done = ctx_.submit(internal_caller("application"), record_revision{next});
  const auto name = "revision " + std::to_string(next.number()) + " of application " +
                    project_name(seen.s, next.home) + "/" + seen.application.name;
  if (!done)
    report(seen.application,
           "Failed to store the progress of " + name + ": " + done.error().detail);
  else if (next.has_served && !seen.target.has_served)
    ctx_.log("info", "All replicas serve with " + name);
  else if (!next.failure.empty() && seen.target.failure.empty())
    ctx_.log("warning", "Failed to roll out " + name + ": " + next.failure);
  return false;
}

/// Returns the number of the revision that replaces the retiring replica in place, or 0 if the
/// replica is deleted.
std::uint64_t rollout::successor_for(const observation& seen, const instance& retiring) {
  auto others = seen.replicas;
  std::erase_if(others, [&](const application_replica& r) {
    return r.id == retiring.head.id || r.is_retiring;
  });
  const auto next = next_rollout_step(seen.settings.replicas, others, seen.policy);
  const auto& from = next.adds_last_good && seen.last_good ? *seen.last_good : seen.target;
  if (!next.adds || !is_replaced_in_place(seen.s, seen.application, from, seen.target, retiring))
    return 0;
  adds_last_good_ = next.adds_last_good;
  awaited_since_.erase(retiring.head.id);  // the successor has the same id, and its own deadline
  return from.number();
}

rollout::step_work rollout::work_for(const observation& seen, const rollout_step& step) {
  const auto& ctx = ctx_;
  const auto& p = seen.application;
  adds_last_good_ = step.adds_last_good;
  if (step.adds) {
    const auto& from = step.adds_last_good && seen.last_good ? *seen.last_good : seen.target;
    return [&ctx, p, from, latest = seen.target](const caller& by) {
      return add_replica(ctx, by, p, from, latest);
    };
  }
  for (std::size_t n = 0; n < seen.rows.size(); ++n) {
    const auto& i = seen.rows[n];
    const auto& r = seen.replicas[n];
    if (step.retires == i.head.id) {
      // If a serving replica has to stop before its replacement is created, first check that some
      // member can take the replacement.
      const bool frees_space = seen.policy.stops_first && r.serves && !r.is_current &&
                               seen.serving.size() <= seen.settings.replicas && !r.is_displaced;
      return [&ctx, p, i, frees_space, latest = seen.target, successor = successor_for(seen, i),
              drain = seen.settings.drain](const caller& by) {
        const auto may = frees_space ? check_successor(ctx, p, latest, i) : ok();
        return may ? retire_replica(ctx, by, i, drain, successor) : may;
      };
    }
    if (!step.retires && (r.is_current || r.is_last_good) && !r.is_member_offline &&
        !r.is_displaced && has_never_run(i))
      return [&ctx, i](const caller& by) { return request_replica_reconcile(ctx, by, i); };
  }
  return {};
}

void rollout::begin(step_work work) {
  is_in_step_ = true;
  start_([work = std::move(work)] { return work(internal_caller("application")); });
}

void rollout::reconcile(const profile& p, const application_settings& settings) {
  if (is_in_step_) return;
  const auto s = ctx_.server().local_view();
  lacks_image_ = false;
  std::string problem;
  auto target = target_revision(*s, p, settings, problem);
  if (!target) return;
  if (const auto version = target->version + std::to_string(settings.replicas);
      std::exchange(version_, version) != version) {
    step_failure_.clear();
    failed_steps_ = 0;
    not_before_ = {};
    lacks_last_good_ = false;
  }
  observation seen{*s, p, settings, *std::move(target)};
  seen.rows = replicas_of(*s, p);
  if (const auto pinned = pin_earlier_replica(ctx_, seen.rows, seen.target); !pinned || *pinned)
    return pinned ? void() : report(p, pinned.error().detail);
  const auto stored = revisions_of(*s, p);
  if (const auto overtaken = overtaken_revision(*s, stored, seen.rows)) {
    const auto done = ctx_.submit(internal_caller("application"), record_revision{*overtaken});
    return done ? void() : report(p, "Failed to store a revision: " + done.error().detail);
  }
  if (const auto* good = last_good_revision(stored, seen.target.version);
      good && !seen.target.has_served && !lacks_last_good_ && replica_from(*s, p, *good))
    seen.last_good = *good;
  const auto next = replica_from(*s, p, seen.target);
  seen.policy =
      policy_for(settings, next ? exclusive_resources_of(*s, p, *next) : exclusive_resources{});
  seen.policy.has_last_good = seen.last_good.has_value();
  seen.policy.has_failed = !seen.target.failure.empty();
  observe_replicas(seen);
  const auto stall = stall_reason(seen);
  if (!store_progress(seen, stall)) return;
  auto step = next_rollout_step(settings.replicas, seen.replicas, seen.policy);
  if (settings.is_paused && is_update_step(step, settings.replicas, seen.replicas)) step = {};
  const bool has_added_last_good = adds_last_good_;
  auto work = work_for(seen, step);
  // The failures of the new revision must not count against the revision that has worked.
  if (adds_last_good_ && !has_added_last_good) failed_steps_ = 0;
  if (!work) step_failure_.clear();
  const auto failed = seen.policy.has_failed ? failure_text(p, seen.target) : "";
  const auto stranded =
      seen.policy.holds_exclusive_resources ? stranded_replica(*s, p, seen.rows) : "";
  const auto shared =
      seen.policy.holds_exclusive_resources ? second_writer(*s, p, seen.target, seen.rows) : "";
  for (const auto& text : {step_failure_, failed, stall, stranded, shared})
    if (problem.empty() && settings.replicas != 0) problem = text;
  if (problem.empty()) problem = step_failure_;
  report(p, problem, problem == stranded || (problem == step_failure_ && step_lacks_members_));
  if (work && clock::now() >= not_before_) begin(std::move(work));
}

}  // namespace muster::workflows
