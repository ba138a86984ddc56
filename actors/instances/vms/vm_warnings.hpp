#pragma once
#include "actors/instances/instances_actor.hpp"

/// Raises warnings and writes log lines when a virtual machine lacks a configured change, was
/// copied without a freeze, or is emulated.
namespace muster::instances::vms {

/// Configuration key of a snapshot of a running VM: whether the guest's file systems were frozen.
constexpr const char* snapshot_frozen_key = "volatile.snapshot.frozen";

/// Raises or resolves the warnings about a VM after an operation on it.
void update_vm_warnings(const instances_settings& with, const instance& row, const container& c);
/// Raises or resolves the warning about emulation after a start.
void report_emulation(const instances_settings& with, const acting_member& me, const container& c);
/// Resolves the warning about emulation if `rows` contains no VM of this member.
void resolve_emulation_without_vms(const instances_settings& with, const acting_member& me,
                                   const std::map<object_id, instance>& rows);

}  // namespace muster::instances::vms
