#include "actors/maintenance/member_steps.hpp"

#include "actors/host/process/detached_command.hpp"
#include "actors/host/process/process.hpp"
#include "actors/host/required_programs.hpp"
#include "actors/maintenance/boot_marks.hpp"
#include "actors/maintenance/readiness.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "actors/workflows/members/evacuation.hpp"
#include "actors/workflows/members/restoration.hpp"
#include "actors/workflows/rollouts/replica_spreading.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/witnesses.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/container_files.hpp"

#include <unistd.h>

namespace muster::maintenance {

namespace {

std::string attempt_of(const maintenance_plan& plan) {
  return plan.uuid + " " + label_of(plan.turn.step) + " " + std::to_string(plan.turn.attempt);
}

host::detached_command command_of(const workflows::context& ctx, const maintenance_plan& plan) {
  return {ctx.server().data_dir() + paths::maintenance, label_of(plan.turn.step), attempt_of(plan)};
}

failure command_failure(const host::detached_command& command,
                        const result<std::optional<int>>& code, maintenance_plan& plan) {
  plan.output = command.output();
  return fail(errc::refused, (code ? "the command exited with code " + std::to_string(**code)
                                   : code.error().detail) +
                                 ". Its output is in " + command.log_path());
}

std::set<member_id> members_down(const state_view& s) {
  std::set<member_id> all;
  for (const auto& m : s.all<member>())
    if (is_lost(m) || s.row<member_standing>({}, m.head.id).value_or(member_standing{}).is_offline)
      all.insert(m.id());
  return all;
}

status check_required_programs() {
  for (const auto& [name, version_argument, package, purpose] : host::required_programs) {
    const std::string path = name;
    std::string fault;
    if (path.starts_with('/') ? ::access(name, F_OK) != 0 : !host::has_program(path))
      fault = "is missing";
    else if (version_argument &&
             !host::run_program({path.substr(path.rfind('/') + 1), version_argument},
                                std::chrono::seconds(10)))
      fault = "does not run";
    if (!fault.empty())
      return fail(errc::busy, path + " " + fault + ", and is needed for " + purpose +
                                  ": install the package " + package);
  }
  return ok();
}

/// Adds the host checks to `check_healthy`. They do not apply before the command, which may be the
/// repair.
status check_can_host(const workflows::context& ctx, const state_view& s, const member& me) {
  MUSTER_TRY(check_healthy(ctx, s, me));
  if (const auto defect = me.is_witness ? std::nullopt : failover::find_host_defect())
    return fail(errc::busy, "the member cannot start instances: " + defect->text);
  // The other members decide by the warning, which outlasts the defect by a few seconds.
  if (state::is_raised(s, warning_type::host_defective, me.id(), key_of(me)))
    return fail(errc::busy, "the member cannot start instances");
  if (me.is_witness) return ok();
  if (const auto caveat = failover::cgroup_caveat(); !caveat.empty())
    return fail(errc::busy, "the member is not healthy: " + caveat);
  return check_required_programs();
}

}  // namespace

status member_steps::check_no_new_outage(const state_view& s, const maintenance_plan& plan) {
  const auto down = members_down(s);
  if (!down_before_) down_before_ = down;
  for (const auto id : down)
    if (id != plan.turn.on && !down_before_->contains(id))
      return fail(errc::conflict, s.row<member>({}, {id.value}).value_or(member{}).name +
                                      " has gone offline, so this member is not rebooted");
  return ok();
}

void member_steps::give_back(const state_view& s, maintenance_plan& plan) {
  const auto me = s.row<member>({}, {plan.turn.on.value}).value_or(member{});
  if (is_lost(me) || (me.state != member_state::created && me.state != member_state::evacuated) ||
      host::detached_command(ctx_.server().data_dir() + paths::maintenance,
                             label_of(maintenance_step::command), attempt_of(plan))
          .is_running() ||
      !check_can_host(ctx_, s, me))
    return;
  const bool is_restored =
      me.state == member_state::created && (plan.turn.step >= maintenance_step::restore ||
                                            workflows::instances_to_restore(s, me.id()).empty());
  if (is_restored || workflows::restore(ctx_, rpc::internal_caller("maintenance"), me, false))
    plan.turn.evacuates = false;  // a resumed plan evacuates the member again if it has to
}

status member_steps::check(const state_view& s, const member& me, maintenance_turn& turn) {
  down_before_ = members_down(s);
  restored_in_.clear();
  if (is_lost(me)) return fail(errc::busy, "the member is returning to service");
  MUSTER_TRY(check_healthy(ctx_, s, me));
  MUSTER_TRY(check_can_spare(ctx_, s, me));
  auto fresh = freshly_replicated(ctx_, s);
  MUSTER_TRY(fresh);
  turn.replicated = *std::move(fresh);
  turn.evacuates = !me.is_witness && me.state == member_state::created;
  return ok();
}

status member_steps::change_state(const state_view& s, const member& me,
                                  const maintenance_plan& plan) {
  if (!plan.turn.evacuates) return ok();
  const bool evacuates = plan.turn.step == maintenance_step::evacuate;
  const auto moving = fail(errc::busy, "instances are moving");
  if (const auto own =
          operation_run_ == attempt_of(plan) ? ctx_.server().ops().get(operation_) : std::nullopt) {
    if (!own->has_ended()) return moving;
    return own->now == node::op_status::success ? ok() : fail(errc::refused, own->error);
  }
  // After a restart, member_return.cpp continues the evacuation or the restore.
  if (is_lost(me) || me.state == member_state::evacuating || me.state == member_state::restoring)
    return moving;
  // A failover may have returned the member to service without its instances.
  if (evacuates
          ? me.state == member_state::evacuated
          : me.state == member_state::created &&
                (restored_in_ == plan.uuid || workflows::instances_to_restore(s, me.id()).empty()))
    return ok();
  const auto by = rpc::internal_caller("maintenance");
  const auto begun =
      evacuates ? workflows::evacuate(ctx_, by, me, hosting_members(s).size() == 1 ? "stop" : "")
                : workflows::restore(ctx_, by, me, false);
  if (!begun) return fail(errc::busy, begun.error().detail);
  if (!evacuates) restored_in_ = plan.uuid;
  operation_ = begun->uuid;
  operation_run_ = attempt_of(plan);
  return moving;
}

status member_steps::restore(const state_view& s, const member& me, const maintenance_plan& plan) {
  if (auto restored = change_state(s, me, plan); !restored || !plan.turn.evacuates) return restored;
  const auto spread = workflows::spread_replicas_again(ctx_);
  return spread ? ok()
                : fail(errc::busy, "applications are being spread: " + spread.error().detail);
}

status member_steps::run_command(const member& me, maintenance_plan& plan) const {
  const auto command = command_of(ctx_, plan);
  // The command of a cancelled plan must end first, even if this plan only reboots.
  if (command.is_running()) return fail(errc::busy, "the command is running");
  // The member passes this step again if somebody restores it before its reboot.
  const bool has_run = !plan.turn.boot.empty();
  const auto code = plan.command.empty() || has_run
                        ? std::optional(0)
                        : command.poll(plan.command, {"MUSTER_MEMBER=" + me.name});
  if (code && !*code) return fail(errc::busy, "the command is running");
  if (!code || **code != 0) return command_failure(command, code, plan);
  const bool is_due = plan.reboots || ::access("/run/reboot-required", F_OK) == 0;
  plan.turn.boot = is_due && !plan.reboot_command.empty() ? instances::current_boot() : "";
  return ok();
}

status member_steps::reboot(const member& me, maintenance_plan& plan) const {
  constexpr int signal_code_base = 128;
  if (plan.turn.boot != instances::current_boot()) return ok();
  // Another member may have failed while the command ran.
  MUSTER_TRY(check_can_spare(ctx_, *ctx_.server().local_view(), me));
  const auto command = command_of(ctx_, plan);
  const auto code = command.poll(plan.reboot_command, {"MUSTER_MEMBER=" + me.name});
  // The shutdown may kill the command that has asked for it.
  const bool has_failed = code ? code->value_or(0) != 0 && **code < signal_code_base
                               : code.error().code != errc::unknown_outcome;
  return has_failed ? command_failure(command, code, plan)
                    : fail(errc::busy, "the server has not rebooted yet");
}

status member_steps::advance(const state_view& s, maintenance_plan& plan) {
  const auto me = s.row<member>({}, {plan.turn.on.value}).value_or(member{});
  const bool disrupts =
      plan.turn.step == maintenance_step::command ||
      (plan.turn.step == maintenance_step::reboot && plan.turn.boot == instances::current_boot());
  if (disrupts || plan.turn.step == maintenance_step::evacuate)
    MUSTER_TRY(check_no_new_outage(s, plan));
  if (disrupts && !me.is_witness && me.state != member_state::evacuated) {
    plan.turn.step = maintenance_step::check;
    operation_run_.clear();
    return fail(errc::busy, "somebody has restored the member, so it is evacuated again");
  }
  switch (plan.turn.step) {
    case maintenance_step::check:
      return check(s, me, plan.turn);
    case maintenance_step::evacuate:
      return change_state(s, me, plan);
    case maintenance_step::restore:
      return restore(s, me, plan);
    case maintenance_step::command:
      return run_command(me, plan);
    case maintenance_step::reboot:
      return reboot(me, plan);
    case maintenance_step::health:
      return check_can_host(ctx_, s, me);
    case maintenance_step::replicas:
      break;
  }
  return check_replicas_fresh(ctx_, s, plan.turn.replicated);
}

}  // namespace muster::maintenance
