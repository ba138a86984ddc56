#pragma once
#include "actors/host/qemu/running_vm.hpp"
#include "schemas/box/requests.hpp"

/// Operations on VMs that containers have no counterpart for.
namespace muster::instances::vms {

/// Checks that VMs on this host can use KVM. Blocks for some seconds the first time.
/// @param data_dir where to record that KVM has worked; if empty, nothing is recorded
/// @errors errc::refused says why KVM cannot be used
status check_kvm(const std::string& data_dir = {});
/// Copies a VM's files, as `instance_store::copy_files` does, and its volumes at the same point in
/// time. Must be called from the operation that is currently running on the instance. The caller
/// must hold the volumes' locks.
/// @param to if empty, only the volumes are copied
status copy_disks(const container& c, const std::string& to, const std::string& into,
                  const box::name_pairs& volumes, bool with_memory = false);
/// Locks a volume from within an operation on an instance. Whoever holds the volume's lock may be
/// waiting for that same operation, so the wait times out after 30 s to avoid a deadlock.
/// @errors errc::timed_out
result<container_lock> lock_volume(const std::string& directory, const std::string& name);

struct disk_bytes {
  std::uint64_t allocated = 0;
  std::uint64_t total = 0;
};
/// Returns the size of the VM's root disk, or nothing if the disk is not on this member.
std::optional<disk_bytes> root_disk_size(const container& c);

}  // namespace muster::instances::vms
