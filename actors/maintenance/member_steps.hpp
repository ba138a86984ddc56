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
  /// @errors errc::busy says what the step waits for; any other error stops the plan
  status advance(const state_view& s, maintenance_plan& plan);

private:
  status check(const state_view& s, const member& me, maintenance_turn& turn) const;
  status restore(const state_view& s, const member& me, const maintenance_plan& plan);
  status change_state(const state_view& s, const member& me, const maintenance_plan& plan);
  status run_command(const member& me, maintenance_plan& plan) const;
  status reboot(const member& me, maintenance_plan& plan) const;

  const workflows::context& ctx_;
  std::string operation_;      ///< the last evacuation or restore that this process has begun
  std::string operation_run_;  ///< the attempt that `operation_` belongs to
};

}  // namespace muster::maintenance
