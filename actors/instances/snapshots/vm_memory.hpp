#pragma once
#include "actors/instances/snapshots/keeping.hpp"

/// Stops and starts VMs with their memory.
namespace muster::instances::vms {

/// Checks that the instance is a running VM whose memory can be saved.
/// @errors errc::bad_request
status check_can_save_memory(const container& c, bool for_snapshot);
/// Checks that the snapshot has a memory that fits the hardware after a restore.
status check_can_resume(const state_view& s, const subject& of, const instance_snapshot& from);
/// Saves the VM's memory, and stops the VM. After a failure, the VM keeps running.
status stop_with_memory(const subject& of);
/// Records whether the VM's current files have a saved memory.
status record_saved_state(const subject& of, bool is_saved);
/// Starts a VM: see `orders::start::is_stateful`.
status start_or_resume(const subject& of, std::optional<bool> is_stateful);

/// Returns whether a VM that still runs has a stateful stop that musterd did not finish.
bool has_interrupted_stop(const subject& of);

/// Stops a VM with its memory while the host shuts down. Writes nothing to the cluster, which may
/// have no quorum.
status suspend_for_shutdown(const instance_drivers& drivers, const container& c);

/// Prepares the boot of a VM: certifies a new TPM. Does nothing for a container.
status prepare_cold_start(const subject& of, const container& c);

/// Returns the keys to record together with a stateful stop, so that a restarted daemon also saves
/// the memory: see `has_interrupted_stop`.
string_map keys_of_stateful_stop(const subject& of);

}  // namespace muster::instances::vms
