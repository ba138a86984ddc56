#include "actors/applications/health_checker.hpp"

#include "actors/applications/readiness.hpp"
#include "actors/instances/applications/probes.hpp"
#include "actors/instances/applications/program_exit.hpp"
#include "actors/raft/guarded.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/output_log.hpp"

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
constexpr auto while_ready = 2s;    ///< interval between readiness probes of a ready replica
constexpr int stop_timeout_s = 10;  ///< time that an unhealthy container gets to stop, as in Docker

constexpr const char* probe_has_thrown = "its probe has failed with an internal error";

struct watched_instance {
  instance row;
  std::optional<health_check> check;
  readiness_probes probes;
  std::string pool;
};

/// The health and readiness state of one run of a container, from its start to its exit.
struct checked_run {
  pid_t init = 0;
  std::string health = "starting";
  clock::time_point began = clock::now();
  clock::time_point due{};
  /// When a failed check was last counted while the container was still starting.
  clock::time_point last_counted = began;
  std::uint64_t failures = 0;
  std::uint64_t number = 0;  ///< see `container_run`
  bool is_probing_health = false;
  /// Why the container is unhealthy, until that is reported. Each failed check tries again.
  std::string unreported_failure{};
  bool is_reporting = false;
  std::optional<status> answer{};
  readiness ready{"it is starting"};
  /// The last readiness probe failed; only a second failure in a row counts.
  bool has_missed_once = false;
  clock::time_point readiness_due{};
  bool is_probing_readiness = false;
  std::string log_failure{};

  /// Returns the time between probes until the first success.
  [[nodiscard]] clock::duration eager_interval() const {
    return clock::now() - began < 10s ? clock::duration(200ms) : 1s;
  }
};

/// Records the result of a health check. A starting container is probed more often than its
/// interval, but its failures count only once in each interval, and not before the start period has
/// ended.
void record_health(checked_run& run, const health_check& how, const status& result) {
  const auto now = clock::now();
  const std::chrono::seconds interval(how.interval_s);
  const bool is_starting = run.health == "starting";
  run.due = now + (is_starting && !result ? run.eager_interval() : interval);
  if (result) {
    run.failures = 0;
    run.health = "healthy";
    run.unreported_failure.clear();
    return;
  }
  if (is_starting &&
      (now - run.began < std::chrono::seconds(how.start_s) || now - run.last_counted < interval))
    return;
  run.last_counted = now;
  if (++run.failures != how.retries) return;
  run.health = "unhealthy";
  run.unreported_failure = result.error().detail;
}

/// @param collects_output for each instance, whether it is an application container
containers_polled poll_containers(const context& ctx, const std::string& pool,
                                  const std::map<object_id, bool>& collects_output) {
  containers_polled polled{pool};
  for (const auto& [id, is_collected] : collects_output) {
    auto& one = polled.all[id] = {ctx.drivers().processes->pid_of(id)};
    if (one.init == 0 || !is_collected) continue;
    const auto done =
        instances::collect_output(instances::container_directory(ctx.server().data_dir(), id));
    if (!done) one.log_failure = done.error().detail;
  }
  return polled;
}

void store_health(const context& ctx, member_id self, const row_key& key, const string_map& notes) {
  if (!ctx.server().wait_readable()) return;
  const auto by = internal_caller("health");
  ignore_error(edit_config(ctx, by, key, notes), "the next poll tries again");
  const auto health = value_in(notes, health_key);
  if ((health == "healthy" || health.empty()) &&
      state::is_raised(*ctx.server().local_view(), warning_type::application_unhealthy, self, key))
    ignore_error(ctx.submit(by, settle_warning{warning_type::application_unhealthy, self, key}),
                 "the next change of the health tries again");
}

class health_checker {
public:
  health_checker(health_checks_handle::pointer self, const context& ctx,
                 reconcile::work_starter start)
      : ctx_(ctx),
        workers_(self, "health checks", reconcile::workers::one_for_each_object, std::move(start)) {
  }

  void record(const health_probed& m) {
    auto* run = find(m.of);
    if (!run) return;
    run->is_probing_health = false;
    run->answer = m.how;
  }
  void record(const readiness_probed& m) {
    auto* run = find(m.of);
    if (!run) return;
    run->is_probing_readiness = false;
    record_readiness(*run, m.found);
  }

  void record(const unhealthy_handled& m) {
    auto* run = find(m.of);
    if (!run) return;
    run->is_reporting = false;
    if (m.is_reported) run->unreported_failure.clear();
  }

  void record(const health_stored& m) {
    storing_.erase(m.instance);
    seen_ = 0;  // the cached record is older than the write
  }

  /// Starts a poll of each pool whose last poll has ended. Returns the time until the next call.
  std::chrono::milliseconds poll_pools(std::uint64_t changes) {
    const auto me = ctx_.server().acting();
    if (!me) return 1s;
    if (std::exchange(seen_, changes) != changes) list_watched(*me);
    std::map<std::string, std::map<object_id, bool>> collects_output;
    for (const auto& one : watched_)
      collects_output[one.pool][one.row.head.id] = is_application(one.row.config);
    for (auto& [pool, ids] : collects_output)
      if (polled_pools_.insert(pool).second)
        workers_.request("poll of pool " + pool, containers_polled{pool},
                         [&ctx = ctx_, pool = pool, ids = std::move(ids)] {
                           return poll_containers(ctx, pool, ids);
                         });
    return watched_.empty() ? 1000ms : 200ms;
  }

  void check_pool(const containers_polled& m, std::uint64_t changes) {
    polled_pools_.erase(m.pool);
    const auto me = ctx_.server().acting();
    if (!me) return;
    if (std::exchange(seen_, changes) != changes) list_watched(*me);
    for (const auto& one : watched_) {
      const auto id = one.row.head.id;
      const auto polled = m.all.find(id);
      if (polled == m.all.end()) continue;
      const auto& [init, log_failure] = polled->second;
      const bool is_first = inherited_.erase(id) != 0;
      if (init == 0) {
        runs_.erase(id);
        if (one.check && value_in(one.row.config, health_key) == "healthy")
          store(*me, one.row, checked_run{}.health, {});
        continue;
      }
      auto& run = runs_[id];
      if (run.init != init) run = is_first ? run_from_record(one.row, init) : checked_run{init};
      if (run.number == 0) run.number = ++runs_begun_;
      if (std::exchange(run.log_failure, log_failure) != log_failure && !log_failure.empty())
        ctx_.log("warning",
                 "Failed to store the log of instance " + one.row.name + ": " + log_failure);
      check_instance(*me, one, run);
    }
  }

private:
  /// Returns null if the run has ended.
  checked_run* find(const container_run& of) {
    const auto at = runs_.find(of.instance);
    return at != runs_.end() && at->second.number == of.number ? &at->second : nullptr;
  }

  /// Restores the health and readiness of a running container from the cluster state, after a
  /// restart of musterd.
  static checked_run run_from_record(const instance& row, pid_t init) {
    checked_run run{init};
    if (value_in(row.config, health_key) == "healthy") run.health = "healthy";
    run.ready = {value_in(row.config, unready_key), value_in(row.config, closed_ports_key)};
    return run;
  }

  /// Lists this member's instances that need checks. Instances that are being stopped are skipped,
  /// because a move needs their records unchanged.
  void list_watched(const acting_member& me) {
    watched_.clear();
    std::set<object_id> ids;
    std::optional<std::vector<load_balancer>> balancers;
    for (auto& row : me.view->referring<instance>(by_id(table::member, me.self))) {
      const bool is_replica = row.config.contains(replica_revision_key);
      if (row.wanted != power::running ||
          !(is_application(row.config) || is_replica || row.config.contains(health_key)))
        continue;
      if (is_replica && !balancers) balancers = me.view->all<load_balancer>();
      auto check =
          is_application(row.config) ? health_check_of(expand(*me.view, row).config) : std::nullopt;
      auto probes = is_replica && balancers ? readiness_probes_of(*me.view, row, *balancers)
                                            : readiness_probes{};
      auto pool = instances::pool_of(ctx_.server().data_dir(), row.head.id);
      ids.insert(row.head.id);
      watched_.push_back({std::move(row), std::move(check), std::move(probes), std::move(pool)});
    }
    std::erase_if(runs_, [&](const auto& one) { return !ids.contains(one.first); });
    std::erase_if(inherited_, [&](object_id id) { return !ids.contains(id); });
    if (!std::exchange(has_listed_, true)) inherited_ = std::move(ids);
  }

  void check_instance(const acting_member& me, const watched_instance& one, checked_run& run) {
    const auto& row = one.row;
    const container_run of{row.head.id, run.number};
    const auto box = [&] {
      return instances::container_of(*me.view, row, ctx_.server().data_dir());
    };
    const auto answer = std::exchange(run.answer, {});
    if (answer && one.check) record_health(run, *one.check, *answer);
    // Each probe needs a thread of its own, because it enters the container's network namespace.
    if (one.check && clock::now() >= run.due && !std::exchange(run.is_probing_health, true))
      workers_.request("health probe of " + row.name,
                       health_probed{of, fail(errc::refused, probe_has_thrown)},
                       [&drivers = ctx_.drivers(), of, c = box(), how = *one.check] {
                         return health_probed{of, instances::probe_health(drivers, c, how)};
                       });
    if (one.probes.empty())
      run.ready = {};
    else if (clock::now() >= run.readiness_due && !std::exchange(run.is_probing_readiness, true))
      workers_.request("readiness probe of " + row.name, readiness_probed{of, {probe_has_thrown}},
                       [&drivers = ctx_.drivers(), of, c = box(), all = one.probes] {
                         return readiness_probed{of, probe_readiness(drivers, c, all)};
                       });
    if (one.check || row.status == instance_status::running)
      store(me, row, one.check ? run.health : "", run.ready);
    if (answer && one.check && !run.unreported_failure.empty() &&
        !std::exchange(run.is_reporting, true))
      restart_unhealthy(me, row, of, run.init, run.unreported_failure);
  }

  static void record_readiness(checked_run& run, readiness found) {
    const bool is_worse = run.ready.unready.empty() && found != run.ready && found != readiness{};
    run.has_missed_once = is_worse && !run.has_missed_once;
    if (!run.has_missed_once) run.ready = std::move(found);
    const bool is_settled = run.ready == readiness{} && !run.has_missed_once;
    run.readiness_due = clock::now() + (is_settled ? while_ready : run.eager_interval());
  }

  void store(const acting_member& me, const instance& row, const std::string& health,
             const readiness& ready) {
    const string_map notes{
        {health_key, health}, {unready_key, ready.unready}, {closed_ports_key, ready.closed_ports}};
    const bool is_stored = std::ranges::all_of(
        notes, [&](const auto& note) { return value_in(row.config, note.first) == note.second; });
    if (is_stored || !storing_.insert(row.head.id).second) return;
    workers_.request("health record of " + row.name, health_stored{row.head.id},
                     [&ctx = ctx_, self = me.self, key = key_of(row), notes] {
                       store_health(ctx, self, key, notes);
                       return health_stored{key.id};
                     });
  }

  /// Raises a warning, and restarts the unhealthy container if its restart policy allows that.
  /// Sends the stop signal first, and kills the container if it does not exit.
  void restart_unhealthy(const acting_member& me, const instance& row, const container_run& of,
                         pid_t init, const std::string& why) {
    const raise_warning warning{warning_type::application_unhealthy, me.self, key_of(row), why,
                                severity::moderate};
    const bool restarts = instances::should_restart(row, expand(*me.view, row).config, true);
    workers_.request("restart of " + row.name, unhealthy_handled{of},
                     [&ctx = ctx_, warning, restarts, key = key_of(row), of, init] {
                       const auto by = internal_caller("health");
                       // Restart only if the warning was committed: without a quorum, the container
                       // would not be started again.
                       if (!ctx.submit(by, warning)) return unhealthy_handled{of};
                       const auto is_same_run = [&] {
                         return ctx.drivers().processes->pid_of(key.id) == init;
                       };
                       if (restarts && is_same_run() &&
                           !ctx.order(by, key, instances::orders::restart{false, stop_timeout_s}) &&
                           is_same_run())
                         ctx.drivers().processes->kill(key.id);
                       return unhealthy_handled{of, true};
                     });
  }

  const context& ctx_;
  const reconcile::workers workers_;
  std::uint64_t runs_begun_ = 0;
  std::uint64_t seen_ = 0;
  bool has_listed_ = false;
  std::set<object_id> inherited_;       ///< not polled yet, and may have run before musterd started
  std::set<std::string> polled_pools_;  ///< a worker is polling them
  std::set<object_id> storing_;         ///< a worker is storing their health
  std::vector<watched_instance> watched_;
  std::map<object_id, checked_run> runs_;
};

}  // namespace

health_checks_handle::behavior_type health_checks_actor(health_checks_handle::pointer self,
                                                        const context* ctx,
                                                        const raft::stop_member& stop,
                                                        const reconcile::change_counter& changes,
                                                        const reconcile::work_starter& start) {
  raft::stop_on_exception(self, "health of applications", stop);
  const auto checks = std::make_shared<health_checker>(self, *ctx, start);
  self->send(self, check_applications{});
  return {[=](check_applications) {
            self->delayed_send(self, checks->poll_pools(*changes), check_applications{});
          },
          [=](const health_probed& m) { checks->record(m); },
          [=](const readiness_probed& m) { checks->record(m); },
          [=](const containers_polled& m) { checks->check_pool(m, *changes); },
          [=](const health_stored& m) { checks->record(m); },
          [=](const unhealthy_handled& m) { checks->record(m); }};
}

reconcile::change_counter subscribe_health_checks(reconcile::subscriptions& to) {
  return to.count_changes({table::project, table::profile, table::instance, table::network_lease,
                           table::load_balancer});
}

}  // namespace muster::workflows
