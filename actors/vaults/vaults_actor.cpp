#include "actors/vaults/vaults_actor.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/reconcile/workers.hpp"
#include "actors/vaults/restoring.hpp"
#include "actors/vaults/vault_runs.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/vault_plan.hpp"

#include <caf/send.hpp>

namespace muster::workflows {

namespace {

using vaults_pointer = vaults_handle::stateful_pointer<vaults_state>;

void begin_vault_work(vaults_pointer self, const context& ctx, const vault& v, bool is_check) {
  const auto id = v.head.id;
  if (self->state.running.contains(id) || is_vault_busy(id)) return;
  auto o = ctx.new_operation((is_check ? "Checking vault " : "Saving to vault ") + v.name);
  o.is_due = true;
  const auto work = [&ctx, id, is_check, actor = vaults_handle(self)](const vault_job& job) {
    auto done = is_check ? check_vault(ctx, job, id) : run_vault(ctx, job, id, false);
    caf::anon_send(actor, vault_work_done{id});
    return done;
  };
  if (begin_vault_job(ctx, internal_caller("vault"), std::move(o), id, work))
    self->state.running.insert(id);
}

void begin_due_work(vaults_pointer self, const context& ctx, std::uint64_t changes) {
  const auto s = ctx.server().local_view();
  if (std::exchange(self->state.read_at, changes) != changes) self->state.vaults = s->all<vault>();
  for (const auto& v : self->state.vaults) {
    const auto plan = plan_of(v);
    if (!plan || is_paused(*s, v)) continue;
    const auto run = note_in(*s, v, run_note);
    const bool is_run = is_run_due(*plan, run, wall_ms());
    const bool is_check = is_check_due(*plan, run, wall_ms());
    // If both are due, backup runs and checks alternate, so that long runs cannot starve checks.
    if (is_run || is_check)
      begin_vault_work(self, ctx, v, is_check && (!is_run || run.checked_ms < run.tried_ms));
  }
}

}  // namespace

vaults_handle::behavior_type vaults_actor(vaults_pointer self, const context* ctx,
                                          const raft::stop_member& stop,
                                          const reconcile::change_counter& changes) {
  raft::stop_on_exception(self, "vaults", stop);
  const reconcile::workers workers(self, "vaults", reconcile::workers::one_for_each_object);
  self->send(self, check_vaults{});
  return {[=](check_vaults) {
            self->delayed_send(self, std::chrono::seconds(2), check_vaults{});
            const bool leads = is_leader_with_quorum(*ctx);
            if (leads) begin_due_work(self, *ctx, *changes);
            auto advised = leads ? self->state.vaults : std::vector<vault>{};
            const auto s = ctx->server().local_view();
            std::erase_if(advised,
                          [&](const vault& v) { return !is_advice_outdated(*ctx, *s, v); });
            if ((advised.empty() && !has_restore_journal(*ctx)) ||
                std::exchange(self->state.is_checking, true))
              return;
            workers.request("check of vaults", vaults_checked{}, [ctx, advised] {
              ignore_error(roll_back_interrupted_restore(*ctx), "the next check tries again");
              for (const auto& v : advised) advise_on_records(*ctx, v);
              return vaults_checked{};
            });
          },
          [=](vaults_checked) { self->state.is_checking = false; },
          [=](const vault_work_done& m) { self->state.running.erase(m.vault); }};
}

reconcile::change_counter subscribe_vaults(reconcile::subscriptions& to) {
  return to.count_changes({table::vault});
}

}  // namespace muster::workflows
