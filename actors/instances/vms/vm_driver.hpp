#pragma once
#include "actors/instances/lxc/lxc_driver.hpp"
#include "actors/instances/vms/disk_copies.hpp"
#include "actors/instances/vms/hardware.hpp"

namespace muster::instances::vms {

/// Extends the container driver to virtual machines. Both instance types have the same directories,
/// processes and helper commands (vm_commands.hpp). This class implements the differences within
/// musterd.
class vm_driver final : public lxc_driver {
public:
  using lxc_driver::lxc_driver;

  [[nodiscard]] std::pair<std::string, std::string> program() const override;
  status create(const container& c) override;
  status start(const container& c) override;
  status limit(const container& c) override;
  [[nodiscard]] bool has_devices(const container& c) const override;
  status provide_unpacked_image(const container& c, object_id from) override;
  result<int> files(const container& c) override;
  void rebalance_cpus(const std::map<object_id, string_map>& configs) override;
};

/// Checks that VMs on this host can use KVM. Blocks for some seconds the first time.
/// @param data_dir where to record that KVM has worked; if empty, nothing is recorded
/// @errors errc::refused says why KVM cannot be used
status check_kvm(const std::string& data_dir = {});

/// Copies a VM's files, as `instance_driver::copy_files` does, and its volumes at the same point in
/// time. Must be called from the operation that is currently running on the instance. The caller
/// must hold the volumes' locks.
/// @param to if empty, only the volumes are copied
status copy_disks(const container& c, const std::string& to, const std::string& into,
                  const volume_copies& volumes);
/// Locks a volume from within an operation on an instance. Whoever holds the volume's lock may be
/// waiting for that same operation, so the wait times out after 30 s to avoid a deadlock.
/// @errors errc::timed_out
result<container_lock> lock_volume(const std::string& directory, const std::string& name);
/// Returns whether the VM runs and has the volume in that directory open for writing.
bool writes_to(const container& c, const std::string& volume);
/// Returns whether the VM runs and has the volume in that directory open.
bool has_open(const container& c, const std::string& volume);
/// Returns the hardware of a VM that runs on this member.
std::optional<hardware> running_hardware(const container& c);
/// Returns `pending_changes` of a VM that runs on this member.
string_map pending_changes_of(const container& c);

}  // namespace muster::instances::vms
