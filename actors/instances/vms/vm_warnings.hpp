#pragma once
#include "actors/instances/instances_actor.hpp"

/// Reports what a virtual machine did not get as asked, as warnings and in the log.
namespace muster::instances::vms {

constexpr const char* changes_not_applied = "Virtual machine lacks configured changes";
constexpr const char* copy_not_frozen = "Virtual machine was copied without a freeze";
/// In the configuration of a running VM's snapshot: whether its file systems were frozen.
constexpr const char* snapshot_frozen_key = "volatile.snapshot.frozen";

/// Raises or resolves the warnings about a VM after an order.
void update_vm_warnings(const instances_settings& with, const instance& row, const container& c);
/// Raises or resolves the warning about emulation after a start.
void report_emulation(const instances_settings& with, const acting_member& me, const container& c);

}  // namespace muster::instances::vms
