#pragma once
#include "actors/instances/instances_core.hpp"
#include "actors/instances/orders.hpp"

/// The steps of a reconciliation that are not orders: they report what an instance does, apply its
/// limits, or decide which order follows. They wait for Raft and for storage, so a worker runs
/// them.
namespace muster::instances {

struct instances_settings;

/// The steps for one instance. No order for that instance runs at the same time.
struct correction {
  object_id id;
  std::optional<instance> row{};  ///< absent if the instance has files but no record
  std::vector<step> steps{};
  bool resumes = false;  ///< see `resume_interrupted`
  /// The pool in which a move between pools has left files; empty if there are none.
  std::string gathering_pool{};
  memory known{};
  std::uint64_t now_ms = 0;
  bool may_apply_devices = true;
};

/// An order that the actor gives by itself, without a client's request.
struct due_order {
  row_key of;
  orders::any what;
};

struct correction_result {
  object_id id;
  std::vector<due_order> orders{};
  std::optional<memory> after_exit{};  ///< with the restarts and pauses that an exit has caused
  bool repeats_limits = false;
  status size_enforced = ok();
};

/// Returns the order that carries out the step, or nothing if the step is part of a correction.
std::optional<orders::any> order_for_step(step what, const std::optional<instance>& row);
/// Runs the steps that are not orders. Blocks the calling thread.
correction_result correct(const instances_settings& with, const correction& what);

}  // namespace muster::instances
