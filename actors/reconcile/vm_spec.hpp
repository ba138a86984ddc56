#pragma once
#include "schemas/box/container.hpp"
#include "schemas/state_view.hpp"

/// The parts of a VM that follow from its history and from the other members.
namespace muster::instances::vms {

/// The instance key that says which files have a saved memory. A copy, a restore or a rebuild has
/// other files, to which the value does not apply.
constexpr const char* saved_state_key = "volatile.vm.saved_state";
/// The key of a snapshot that has the VM's memory.
constexpr const char* snapshot_stateful_key = "volatile.snapshot.stateful";

inline std::string saved_state_value(const instance& row) { return row.uuid + "/" + row.tree; }
/// Returns whether the VM was stopped with its memory, and has not run since.
inline bool has_saved_state(const instance& row) {
  return is_machine(row) && value_in(row.config, saved_state_key) == saved_state_value(row) &&
         row.status == instance_status::stopped;
}
/// Returns a UUID that changes whenever the instance's files go back in time: by a restore or, for
/// a VM, by a failover to a replica.
std::string generation_id_of(const instance& row);
/// Returns the processor that a member has reported.
host_cpu cpu_of_member(const state_view& s, member_id id);
/// Sets `vm_part::cpu_model` for a start on the VM's owner.
/// @errors errc::refused: the owner cannot provide the CPU that is configured for the VM's cluster
/// group
status choose_cpu(const state_view& s, const instance& row, container& c);

}  // namespace muster::instances::vms
