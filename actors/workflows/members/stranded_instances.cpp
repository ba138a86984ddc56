#include "actors/workflows/members/stranded_instances.hpp"

#include "actors/reconcile/job_failures.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/evacuation_planner.hpp"
#include "actors/workflows/members/healing.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "actors/workflows/members/promotion.hpp"
#include "actors/workflows/members/surrender.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;

std::optional<warning> open_warning(const state_view& s, const row_key& about, member_id on,
                                    std::string_view type) {
  for (auto& w : s.referring<warning>(by_subject(about)))
    if (w.type == type && w.location == on && w.status != warning_status::resolved) return w;
  return std::nullopt;
}

bool has_read_only_pool(const state_view& s, const instance& i) {
  const auto pool = s.by_name<storage_pool>({}, root_pool_of(expand(s, i).devices));
  return pool && open_warning(s, key_of(*pool), i.owner, warning_type::pool_read_only);
}

/// Returns why this member is to blame for the instance's outage; empty if the instance works, or
/// if the instance would fail on another member too.
std::string fault_of_member(const context& ctx, const state_view& s, const instance& i,
                            const member& me) {
  using enum failover::obstacle_kind;
  if (ctx.drivers().processes->has_processes(i.head.id))
    return has_read_only_pool(s, i) ? "its storage pool is read-only" : "";
  if (auto why =
          failover::first_text(failover::record_obstacles(s, i, me), {pool, host_defect, network});
      !why.empty())
    return why;
  const auto failed = open_warning(s, key_of(i), me.id(), warning_type::start_failed);
  if (!failed) return {};
  if (failed->needs_operator) return failed->message;
  const auto known = failover::ask_about_starts(ctx, s, {i}, me);
  return failover::first_text(failover::start_obstacles(s, i, me, known),
                              {hardware, host, resources});
}

bool has_readable_files(const context& ctx, const state_view& s, const instance& i) {
  const auto defect = failover::find_host_defect();
  return ctx.drivers().store->check_pool(root_pool_of(expand(s, i).devices)) &&
         !(defect && defect->affects_vms) && i.status != instance_status::creating &&
         instances::load_container_identity(
             instances::container_directory(ctx.server().data_dir(), i.head.id));
}

/// Moves the instance with its files, preferably to the member that has its newest replica.
status move_elsewhere(const context& ctx, const caller& by, const instance& i,
                      const failover::verdict& judged) {
  const auto s = ctx.server().local_view();
  auto target = s->row<member>({}, {judged.target.value});
  if (!target || judged.is_last_resort) {
    const auto planned = plan_again(ctx, *s, i, {});
    if (!planned && !target) return planned.error();
    if (planned) target = planned->target;
  }
  MUSTER_TRY(failover::prepare_target_member(ctx, by, i, target->id()));
  return relocate_or_stay(ctx, by, i, *target);
}

/// @param down_since when this member first found the instance stranded
status rescue(const context& ctx, const row_key& key, const std::string& fault,
              clock::time_point down_since) {
  auto by = internal_caller("failover");
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto& s = *read->state;
  const auto i = s.row<instance>(key.project, key.id);
  if (!i || i->owner != ctx.server().self() || intent_of(*i) == power::stopped) return ok();
  MUSTER_TRY(check_pools_answer(ctx, *i));
  // The instances actor may be in a long pause between two attempts, while the cause is gone.
  const bool was_running = ctx.drivers().processes->has_processes(key.id);
  if (!was_running && i->wanted != power::stopped &&
      (ctx.order(by, key, instances::orders::start{true}) ||
       ctx.drivers().processes->pid_of(key.id) != 0))
    return ok();
  const auto down_ms = static_cast<std::uint64_t>((clock::now() - down_since) / 1ms);
  const auto judged = failover::assess(ctx, s, {*i}, {{}, down_ms, true});
  MUSTER_TRY(judged);
  const auto& verdict = judged->front().outcome;
  const bool may_lose_files = !has_shared_root(s, *i) &&
                              (!verdict.recreates || fence::may_recreate_without_loss_of_member(s));
  const bool may_fail_over = verdict.is_possible() && may_lose_files;
  const auto announce = [&](const char* action) {
    ctx.log("warning",
            "Instance " + i->name + " cannot run on this member, and " + action + ": " + fault);
  };
  // A running instance is stopped only if it has a way out that needs no write to its pool.
  if (has_readable_files(ctx, s, *i) && (!was_running || may_fail_over)) {
    announce("moves");
    auto moved = move_elsewhere(ctx, by, *i, verdict);
    if (moved || !may_fail_over || !has_read_only_pool(s, *i)) return moved;
  }
  if (!may_fail_over)
    return fail(errc::refused,
                !verdict.is_possible() ? verdict.reason
                : verdict.recreates
                    ? "its files would be lost: to allow that, set cluster.healing_grace"
                    : "this member cannot release its shared disks");
  announce("fails over");
  const auto now = replicas::find_instance(ctx, rpc::ref_of(*i));
  MUSTER_TRY(now);
  if (now->generation != i->generation) return ok();
  return while_surrendered(ctx, by, *now, [&](const instance& stopped) {
    return fail_over_surrendered(ctx, by, stopped, down_ms);
  });
}

class stranded_instance_rescue {
public:
  explicit stranded_instance_rescue(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    const auto me = ctx_.server().acting();
    const auto found =
        me ? stranded_instances(*me->view, me->self) : std::map<row_key, std::string>{};
    const auto now = clock::now();
    std::erase_if(known_, [&](const auto& one) {
      return !found.contains(one.first) && !one.second.is_busy() &&
             now > one.second.not_before + 1h;
    });
    for (auto& [key, one] : known_)
      if (!found.contains(key) && !one.is_busy()) one.since.reset();
    for (const auto& [key, fault] : found) {
      auto& one = known_[key];
      if (!one.since) one.since = now;
      // A disk may be mounted late, and a failover may lose writes.
      const auto wait =
          std::max<clock::duration>(std::chrono::seconds(fence::threshold_s(*me->view)), 15s);
      if (now - *one.since >= wait && now >= one.not_before && !one.is_busy() && has_free_slot())
        begin(key, fault, one);
    }
  }

private:
  struct history {
    std::optional<clock::time_point> since;  ///< unset while the instance is not stranded
    clock::time_point not_before;
    clock::duration pause = 10s;
    storage::task<> attempt;
    [[nodiscard]] bool is_busy() const { return attempt.valid() && !attempt.has_ended(); }
  };

  [[nodiscard]] bool has_free_slot() const {
    constexpr std::ptrdiff_t attempts_at_once = 4;
    return std::ranges::count_if(known_, [](const auto& one) { return one.second.is_busy(); }) <
           attempts_at_once;
  }

  /// The pauses also slow down an instance that fails on every member, and keeps coming back.
  void begin(const row_key& key, const std::string& fault, history& one) {
    one.not_before = clock::now() + one.pause;
    one.pause = std::min<clock::duration>(2 * one.pause, 2min);
    one.attempt = storage::start_task("rescue of a stranded instance", [&ctx = ctx_, key, fault,
                                                                        since = *one.since] {
      const auto done = rescue(ctx, key, fault, since);
      reconcile::record_job({"bring the instance to another member", key}, done, 3min);
      if (const auto i = ctx.server().local_view()->row<instance>(key.project, key.id); i && !done)
        ctx.log("warning", "Failed to bring instance " + i->name +
                               " to another member: " + done.error().detail);
    });
  }

  /// Returns the cause for each protected instance that this member cannot run.
  [[nodiscard]] std::map<row_key, std::string> stranded_instances(const state_view& s,
                                                                  member_id self) const {
    std::map<row_key, std::string> all;
    const auto me = s.row<member>({}, {self.value}).value_or(member{});
    if (fence::threshold_s(s) == 0 || fence::is_failover_suspended(s) ||
        !supports(s, feature::surrendered_instances) ||
        (me.state != member_state::created && me.state != member_state::returned) ||
        !has_cause(s, self))
      return all;
    for (const auto& i : s.referring<instance>(by_id(table::member, self))) {
      if (i.owner != self || intent_of(i) == power::stopped || awaits_promotion(i) ||
          replica_policy_of(s, i).healing.empty() || !check_nothing_held(s, i))
        continue;
      if (auto fault = fault_of_member(ctx_, s, i, me); !fault.empty())
        all[key_of(i)] = std::move(fault);
    }
    return all;
  }

  /// Every cause has a warning, so a healthy member does not have to read its instances.
  static bool has_cause(const state_view& s, member_id self) {
    return std::ranges::any_of(s.all<warning>(), [&](const warning& w) {
      return w.location == self && w.status != warning_status::resolved &&
             (w.type == warning_type::start_failed || w.type == warning_type::host_defective ||
              w.about.where == table::storage_pool || w.about.where == table::network);
    });
  }

  const context& ctx_;
  std::map<row_key, history> known_;
};

}  // namespace

periodic_settings make_stranded_instance_rescue(const context& ctx, raft::stop_member stop) {
  const auto pass = [state = std::make_shared<stranded_instance_rescue>(ctx)] {
    state->reconcile();
    return std::chrono::milliseconds(2000);
  };
  return {"stranded instances", pass, std::move(stop)};
}

}  // namespace muster::workflows
