#pragma once
#include "actors/host/qemu/hardware.hpp"

/// QEMU on this host: its presence, its capabilities and the user that it runs as.
namespace muster::instances::vms {

constexpr const char* qemu_program = "/usr/bin/qemu-system-x86_64";
constexpr const char* swtpm_program = "/usr/bin/swtpm";
/// The virtiofsd that is part of QEMU 7.2. Its successor has other options.
constexpr const char* qemu_virtiofsd = "/usr/lib/qemu/virtiofsd";
constexpr const char* firmware_directory = "/usr/share/OVMF/";

/// Checks that this host can run VMs.
/// @errors errc::refused says what to install
status check_qemu();
/// Checks that this host has the programs and huge pages that the VM needs for a start.
/// @errors errc::refused says what to install or to reserve
status check_host_provides(const virtual_machine& c);
/// Returns the path of virtiofsd; empty if it is not installed.
std::string virtiofsd_program();
/// Returns whether the kernel allows io_uring to unprivileged processes.
bool has_io_uring();
/// Returns a version such as "7.2.15"; empty if QEMU is not installed.
std::string qemu_version();
/// Returns the virtualization capabilities of this server. `has_kvm` is always true in the result,
/// because `choose_kvm` decides that for each VM.
host_facts inspect_host();

/// Returns the user id for a VM's QEMU. Nothing else on this host uses the id, and it owns no file.
unsigned user_of(object_id machine);
/// Executes the command as that user, without privileges and without network access. The program
/// inherits descriptors 0 to 2, and `kept` as 3, 4, … It is killed when its parent exits.
[[noreturn]] void exec_unprivileged(const std::vector<std::string>& command, unsigned user,
                                    const std::vector<int>& kept);
/// Renumbers `kept` to 3, 4, … and closes all other descriptors except 0, 1 and 2.
void close_other_descriptors(const std::vector<int>& kept);

}  // namespace muster::instances::vms
