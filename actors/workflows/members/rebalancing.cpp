#include "actors/workflows/members/rebalancing.hpp"

#include "actors/node/runtime.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/scheduler/wishes.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/placement/vm_support.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/resource_lock.hpp"

namespace muster::workflows {

namespace {

/// Key for the time of an instance's last move by rebalancing, in seconds since the Unix epoch.
constexpr const char* last_move_key = "volatile.rebalance.last_move";
constexpr const char* rebalancing_description = "Rebalancing cluster";
constexpr std::uint64_t number_max = 1u << 31;

std::uint64_t number_of(const state_view& s, const char* key, std::uint64_t otherwise) {
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  return units::number(value_in(config, key), number_max).value_or(otherwise);
}

/// Returns whether the instance is still in the cooldown after its last move.
bool is_in_cooldown(const state_view& s, const instance& i) {
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  const auto cooldown = value_in(config, "cluster.rebalance.cooldown");
  const auto moved_s = units::number(value_in(i.config, last_move_key), UINT64_MAX / 2000);
  const auto rest_ms = units::span_ms(cooldown.empty() ? "6H" : cooldown);
  return moved_s && wall_ms() < 1000 * *moved_s + rest_ms.value_or(0);
}

result<balance_plan> plan_balance(const context& ctx, const state_view& s) {
  balance_plan p;
  std::map<member_id, scheduler::measured> measured;
  std::optional<vm_support_map> able;
  for (const auto& load : loads_of_all(ctx, true)) {
    measured[load.of] = measured_of(load);
    for (const auto& use : load.movable) {
      const auto i = s.row<instance>(use.home, use.id);
      if (!i || i->owner != load.of || is_in_cooldown(s, *i)) continue;
      auto what = scheduler::wish_of(s, *i);
      what.must_fit = true;
      if (is_machine(*i)) {
        if (!able) able = vm_support_of(ctx, s);
        exclude_without_vm_support(*able, what);
      }
      if (architectures::is_personality(i->architecture)) {
        if (!able) able = vm_support_of(ctx, s);
        exclude_without_personality(*able, what);
      }
      p.movable.push_back({use.home, use.id, load.of, use.memory, use.milli_cpus,
                           project_name(s, use.home) + "/" + i->name, std::move(what)});
    }
  }
  p.hosts = scheduler::hosts_of(s, ctx.online(), measured);
  auto moves = ctx.balance({p.hosts,
                            p.movable,
                            {number_of(s, "cluster.rebalance.threshold", 20),
                             number_of(s, "cluster.rebalance.batch", 1)}});
  if (!moves)
    return fail(moves.error().code, "Cannot plan the rebalancing: " + moves.error().detail);
  p.moves = *std::move(moves);
  return p;
}

/// Returns the destination of a planned move. The placement scriptlet may choose among the members
/// that are less loaded than the source.
result<member_id> destination_of(const context& ctx, const state_view& s, const balance_plan& p,
                                 const scheduler::shift& move, const instance& i,
                                 scriptlet_purpose purpose) {
  if (placement_scriptlet(s).empty()) return move.to;
  scheduler::placement_wish request{i.head.project, i.name, p.movable[move.which].what};
  request.bounds.away_from = i.owner;
  auto all = ctx.rank({.bounds = request.bounds, .by_usage = true});
  MUSTER_TRY(all);
  auto& ranked = *all;
  const auto load_of = [&](const scheduler::verdict& one) {
    const auto host = std::ranges::find(p.hosts, one.id, &scheduler::host::id);
    return host == p.hosts.end() ? move.from_score
                                 : scheduler::score_of(host->has).value_or(move.from_score);
  };
  std::erase_if(ranked.verdicts, [&](const auto& one) { return load_of(one) >= move.from_score; });
  std::ranges::stable_sort(ranked.verdicts, {}, load_of);
  const auto chosen = ctx.choose_by_script(
      s,
      {.what = i, .wish = request, .reason = "rebalance", .ranked = &ranked, .purpose = purpose});
  return !chosen || *chosen ? chosen : move.to;
}

status run_balance_plan(const context& ctx, const caller& by, const state_view& s,
                        node::operations::handle& h) {
  const auto planned = plan_balance(ctx, s);
  MUSTER_TRY(planned);
  const auto& p = *planned;
  for (const auto& m : p.moves) {
    const auto& what = p.movable[m.which];
    // Read the state again, because the earlier moves took a while.
    const auto there = ctx.server().local_view();
    const auto from = there->row<member>({}, {what.on.value});
    const auto i = there->row<instance>(what.home, what.id);
    if (!from || !i || i->owner != what.on || h.is_cancelled()) continue;
    const auto to = destination_of(ctx, *there, p, m, *i, scriptlet_purpose::placement);
    MUSTER_TRY(to);
    json_writer w;
    w.begin_object().field("rebalance_progress",
                           "Migrating \"" + what.name + "\" to " + name_of_host(p, *to));
    h.set_metadata(w.end_object().take());
    MUSTER_TRY(request_relocation(ctx, by, *i, *from, name_of_host(p, *to)));
    const auto now = std::to_string(wall_ms() / 1000);
    MUSTER_TRY(edit_config(ctx, by, key_of(*i), {{last_move_key, now}}));
  }
  return ok();
}

status run_rebalancing(const context& ctx, const caller& by, node::operations::handle& h) {
  // Two runs would plan the same move.
  const storage::resource_lock alone(storage::lock_kind::rebalancing, {}, limits::order_time_max);
  MUSTER_TRY(alone);
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  return run_balance_plan(ctx, by, *read->state, h);
}

}  // namespace

result<balance_plan> predict_balance(const context& ctx, const state_view& s) {
  auto p = plan_balance(ctx, s);
  MUSTER_TRY(p);
  for (auto& move : p->moves) {
    const auto& what = p->movable[move.which];
    const auto i = s.row<instance>(what.home, what.id).value_or(instance{});
    const auto to = destination_of(ctx, s, *p, move, i, scriptlet_purpose::prediction);
    MUSTER_TRY(to);
    if (std::exchange(move.to, *to) == *to) continue;
    for (const auto& h : p->hosts)
      if (h.id == *to) move.to_score = scheduler::score_of(h.has).value_or(move.to_score);
  }
  return p;
}

std::string name_of_host(const balance_plan& p, member_id id) {
  for (const auto& h : p.hosts)
    if (h.id == id) return h.name;
  return {};
}

result<node::operation> rebalance(const context& ctx, const caller& by) {
  return ctx.begin(ctx.new_operation(rebalancing_description),
                   [&ctx, by](node::operations::handle& h) { return run_rebalancing(ctx, by, h); });
}

void rebalance_if_due(const context& ctx, std::uint64_t minute) {
  const reconcile::job_name job{"rebalance the cluster"};
  const auto running = ctx.server().now();
  const bool leads = running && (*running)->board().raft.now == raft::role::leader;
  const auto interval =
      leads ? number_of(*ctx.server().local_view(), "cluster.rebalance.interval", 0) : 0;
  if (interval == 0) return reconcile::record_job(job, ok());
  const auto is_unfinished_run = [](const node::operation& one) {
    return one.description == rebalancing_description && !one.has_ended();
  };
  if (minute % interval != 0 || std::ranges::any_of(ctx.server().ops().list(), is_unfinished_run))
    return;
  const auto run = [&ctx, job, interval](node::operations::handle& h) {
    constexpr std::uint64_t year_minutes = 525'600;
    auto done = run_rebalancing(ctx, internal_caller("rebalance"), h);
    reconcile::record_job(job, done,
                          std::chrono::minutes(std::min(2 * interval + 60, year_minutes)));
    return done;
  };
  ignore_error(ctx.begin(ctx.new_operation(rebalancing_description), run),
               "the next interval starts another run");
}

}  // namespace muster::workflows
