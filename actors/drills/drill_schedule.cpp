#include "actors/drills/drill_schedule.hpp"

#include "actors/drills/drills.hpp"
#include "actors/drills/replica_repairs.hpp"
#include "actors/drills/sandbox.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/drill_keys.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/instances/schedule.hpp"
#include "storage/threads/resource_lock.hpp"

#include <ctime>

namespace muster::drills {

namespace {

/// Returns the schedule's latest time in the last six hours, or 0. A new leader thereby continues
/// an interrupted round.
std::uint64_t round_began_ms(const std::string& schedule) {
  constexpr std::time_t window_minutes = 360;
  const auto now = static_cast<std::time_t>(wall_ms() / 60'000);
  for (auto minute = now; !schedule.empty() && minute > now - window_minutes; --minute) {
    const std::time_t seconds = minute * 60;
    if (std::tm at{}; ::gmtime_r(&seconds, &at) && instances::names_minute(schedule, at, 0))
      return static_cast<std::uint64_t>(seconds) * 1000;
  }
  return 0;
}

struct due_drill {
  std::uint64_t last_ms = 0;
  row_key of;
  object_id vault_id;
};

/// Returns the due drill whose last result is the oldest.
std::optional<due_drill> next_due_drill(const state_view& s) {
  if (const auto plan = s.only<maintenance_plan>();
      plan && plan->state == maintenance_state::running)
    return std::nullopt;
  const auto config = reconcile::cluster_config(s);
  std::optional<due_drill> next;
  const auto consider = [&](const std::optional<vault>& from, std::uint64_t began_ms) {
    for (const auto& i : drilled_instances(s, from)) {
      const auto last = s.row<drill_result>({i.head.id.value},
                                            drill_result_id(from ? from->head.id : object_id{}));
      const auto last_ms = last ? last->head.modified_ms : i.head.created_ms;
      if (last_ms < began_ms && (!next || last_ms < next->last_ms))
        next = {last_ms, key_of(i), from ? from->head.id : object_id{}};
    }
  };
  if (const auto began_ms = round_began_ms(value_in(config, "cluster.drill.schedule")))
    consider(std::nullopt, began_ms);
  if (const auto began_ms = round_began_ms(value_in(config, "cluster.drill.vault_schedule")))
    for (const auto& v : s.all<vault>()) consider(v, began_ms);
  return next;
}

/// Returns whether the vault was deleted or the protection has ended, so that no drill could
/// replace the result.
bool is_obsolete(const state_view& s, const drill_result& r) {
  if (r.kind == drill_kind::restore) return !s.row<vault>({}, drilled_vault(r));
  return std::ranges::all_of(
      s.referring<instance>(by_id(table::instance, object_id{r.head.project.value})),
      [&](const instance& i) {
        const auto policy = replica_policy_of(s, i);
        return policy.count == 0 && policy.healing.empty();
      });
}

status erase_obsolete_results(const workflows::context& ctx) {
  constexpr std::uint64_t read_back_ms =
      10'000;  // the member that has requested a drill reads its result
  const auto s = ctx.server().local_view();
  for (const auto& r : s->all<drill_result>())
    if (r.head.modified_ms + read_back_ms < wall_ms() && is_obsolete(*s, r))
      MUSTER_TRY(reconcile::commit(ctx.server(), erase_object{key_of(r), r.head.modified}));
  return ok();
}

/// Reports the drills that their members skip round after round, for example for lack of memory. A
/// drill that reaches no member is explained by the problems of its instance.
class skipped_drills {
public:
  void record(const state_view& s, const due_drill& due, const drill_result& outcome) {
    constexpr auto rounds_apart_max = std::chrono::days(62);
    const auto i = s.row<instance>(due.of.project, due.of.id);
    if (!i) return;
    const std::pair key{due.of, due.vault_id};
    if (outcome.outcome != drill_outcome::skipped) {
      if (const auto job = jobs_.extract(key)) reconcile::record_job(job.mapped(), ok());
    } else if (outcome.on) {
      const auto task = std::string("run the scheduled ") +
                        (due.vault_id ? "restore" : "failover") + " drill of " +
                        project_name(s, i->head.project) + "/" + i->name;
      reconcile::record_job(jobs_.try_emplace(key, reconcile::job_name{task}).first->second,
                            fail(errc::refused, outcome.reason), rounds_apart_max);
    }
  }

  /// Forgets the drills that this member no longer schedules, and those that have run on request.
  void prune(const state_view& s, bool is_leader) {
    const auto config = reconcile::cluster_config(s);
    std::erase_if(jobs_, [&](const auto& one) {
      const auto& [of, vault_id] = one.first;
      const auto schedule =
          value_in(config, vault_id ? "cluster.drill.vault_schedule" : "cluster.drill.schedule");
      const auto last = s.row<drill_result>({of.id.value}, drill_result_id(vault_id));
      if (is_leader && !schedule.empty() && last && last->outcome == drill_outcome::skipped)
        return false;
      reconcile::record_job(one.second, ok());
      return true;
    });
  }

private:
  std::map<std::pair<row_key, object_id>, reconcile::job_name> jobs_;
};

/// Returns whether a drill has run.
result<bool> reconcile_drills(const workflows::context& ctx, skipped_drills& skipped) {
  skipped.prune(*ctx.server().local_view(), reconcile::leads(ctx.server()));
  if (const auto idle = storage::resource_lock::if_free(storage::lock_kind::drill_sandbox, {}))
    MUSTER_TRY(remove_sandboxes(ctx.server().data_dir()));
  if (!workflows::is_leader_with_quorum(ctx)) return false;
  MUSTER_TRY(erase_obsolete_results(ctx));
  const auto due = next_due_drill(*ctx.server().local_view());
  if (!due) return false;
  const auto done =
      drill(ctx, rpc::internal_caller("drill"), due->of, due->vault_id, "", [] { return false; });
  MUSTER_TRY(done);
  skipped.record(*ctx.server().local_view(), *due, *done);
  return true;
}

}  // namespace

workflows::periodic_settings make_drill_schedule(const workflows::context& ctx,
                                                 raft::stop_member stop) {
  const auto pass = [&ctx, last_error = std::string(), skipped = skipped_drills(),
                     repairs = replica_repairs()]() mutable {
    repairs.repair_due(ctx);
    const auto has_run = reconcile_drills(ctx, skipped);
    reconcile::record_job({"run or clean up a drill"}, has_run ? ok() : status(has_run.error()));
    const auto error = has_run ? "" : has_run.error().detail;
    if (std::exchange(last_error, error) != error && !has_run)
      ctx.log("warning", "Failed to run or clean up a drill: " + error);
    return std::chrono::milliseconds(has_run && *has_run ? 100 : 10'000);
  };
  return {"drills", pass, std::move(stop)};
}

}  // namespace muster::drills
