#pragma once
#include "actors/workflows/context.hpp"

namespace muster::maintenance {

/// Carries out the steps of a maintenance plan on this member. Each step can be repeated after a
/// restart of the daemon.
class member_steps {
public:
  explicit member_steps(const workflows::context& ctx) : ctx_(ctx) {}

  /// Advances the current step, and notes in `plan` what later steps need. Succeeds if the step is
  /// done.
  /// @errors errc::busy says what the step waits for; any other error stops the plan.
  /// errc::conflict: the step itself has not failed, so its command is not to be repeated
  status advance(const state_view& s, maintenance_plan& plan);
  /// Restores this member after the plan has failed, once its command has ended and the member is
  /// healthy. Notes in `plan` when that has begun.
  void give_back(const state_view& s, maintenance_plan& plan);
  /// Lets a resumed plan go on although the members that have stopped it are still down.
  void accept_outages() { down_before_.reset(); }

private:
  status check(const state_view& s, const member& me, maintenance_turn& turn);
  status check_no_new_outage(const state_view& s, const maintenance_plan& plan);
  status restore(const state_view& s, const member& me, const maintenance_plan& plan);
  status change_state(const state_view& s, const member& me, const maintenance_plan& plan);
  status run_command(const member& me, maintenance_plan& plan) const;
  status reboot(const member& me, maintenance_plan& plan) const;

  const workflows::context& ctx_;
  std::string operation_;      ///< the last evacuation or restore that this process has begun
  std::string operation_run_;  ///< the attempt that `operation_` belongs to
  std::string restored_in_;    ///< the last plan for which this process has begun a restore
  /// The members that were down before this member's turn, or when this process resumed the turn.
  std::optional<std::set<member_id>> down_before_;
};

}  // namespace muster::maintenance
