#pragma once
#include "actors/instances/machines/hardware.hpp"

/// QEMU on this server: whether it is there, what it can do, and as whom it runs.
namespace muster::instances::machines {

constexpr const char* qemu_program = "/usr/bin/qemu-system-x86_64";
constexpr const char* firmware_folder = "/usr/share/OVMF/";

/// Whether this server runs machines at all. @errors errc::refused says what to install
status check_qemu();
/// "7.2.15"; empty: there is none.
std::string qemu_version();
/// Describes this server. `has_kvm` is set: `choose_kvm` decides that for each VM.
host_facts look_at_host();

/// A user that nothing else on this server has: it owns no file.
unsigned user_of(object_id machine);
/// This process becomes the program, as that user, without rights and without a network. It has
/// 0, 1, 2, and `kept` as 3, 4, …; it ends with its parent.
[[noreturn]] void become(const std::vector<std::string>& command, unsigned user,
                         const std::vector<int>& kept);
/// Descriptors of this process but 0, 1 and 2 are these from now on, as 3, 4, …
void keep_only(const std::vector<int>& kept);

}  // namespace muster::instances::machines
