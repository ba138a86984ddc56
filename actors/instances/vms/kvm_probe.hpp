#pragma once
#include "actors/instances/vms/hardware.hpp"

/// Whether KVM works on this server. Opening /dev/kvm proves nothing, so firmware is booted with
/// the arguments of a real VM. For the helper.
namespace muster::instances::vms {

/// Returns the arguments of the trial for a VM with that processor and firmware. The UEFI variables
/// are descriptor 3.
std::vector<std::string> probe_arguments(const base_hardware& like);
/// Tries KVM, which takes some seconds. A success holds until the server boots again. A failure is
/// tried again after a minute, and at once if KVM has worked on this member.
/// @param data_dir records that KVM has worked; empty: nothing is recorded
/// @errors errc::refused says why KVM does not work
status probe_kvm(const base_hardware& like, const std::string& data_dir);
/// Returns whether a VM starts with KVM. @errors errc::refused if KVM fails on a member where it
/// has worked: such a member does not emulate
result<bool> choose_kvm(const base_hardware& like, const std::string& data_dir);
/// Returns the processor and firmware of a VM without configuration.
base_hardware default_base_hardware();

}  // namespace muster::instances::vms
