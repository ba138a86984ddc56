#pragma once
#include "actors/host/qemu/hardware.hpp"

/// Tests whether KVM works on this server. Opening /dev/kvm proves nothing, so the test boots
/// firmware with the arguments of a real VM. Runs in the helper process (muster-box).
namespace muster::instances::vms {

/// Returns the QEMU command line of the KVM test for a VM with the CPU model and firmware of
/// `like`. QEMU expects the UEFI variables on descriptor 3.
std::vector<std::string> probe_arguments(const base_hardware& like);
/// Tests KVM, which takes some seconds. A success is cached until the server reboots. A failed test
/// is repeated after a minute, or at the next call if KVM has worked on this member before.
/// @param data_dir where to record that KVM has worked; if empty, nothing is recorded
/// @errors errc::refused says why KVM does not work
status probe_kvm(const base_hardware& like, const std::string& data_dir);
/// Returns true if a VM starts with KVM, and false if it is emulated.
/// @errors errc::refused if KVM fails on a member where it has worked before: such a member does
/// not fall back to emulation
result<bool> choose_kvm(const base_hardware& like, const std::string& data_dir);
/// Returns the processor and firmware of a VM without configuration.
base_hardware default_base_hardware();

}  // namespace muster::instances::vms
