#pragma once
#include "schemas/attached_volumes.hpp"

/// Finds the volumes that running VMs have open. A new `source` of a disk takes effect at the next
/// start. Until then QEMU keeps a volume open that no device in the cluster state names, so only
/// the member that runs the VM knows that the volume is in use.
namespace muster::instances::vms {

/// Returns the volumes that the VM writes to although its devices no longer name them.
std::vector<attached_volume> lingering_volumes(const state_view& s, const instance& i,
                                               const std::string& data_dir);
/// Returns the running VMs of this member that have the volume open.
std::vector<instance> vms_with_open(const state_view& s, const volume& v,
                                    const std::string& data_dir);

}  // namespace muster::instances::vms
