#pragma once
#include "tools/adopt/import_plan.hpp"

/// Keeps the virtual hardware for which an imported guest has drivers, and lists what cannot be
/// kept.
namespace muster::adopt {

/// Returns `io.bus` for a disk on a controller as Proxmox, VMware or an OVF descriptor names it.
/// Empty stands for the default.
std::string bus_for_controller(const std::string& controller, const std::string& disk,
                               import_plan& of);
/// Sets `io.bus` of the NIC `name` in the plan.
void set_nic_model(const std::string& name, const std::string& model, import_plan& of);
/// Selects the hardware profile for Windows if the source's name for the guest system means
/// Windows. Returns whether it does.
bool set_guest_system(const std::string& system, import_plan& of);
/// These two functions add the content of Proxmox's EFI disk and TPM state disk to the VM's files.
/// @errors errc::bad_request: the content has an unknown format
status keep_efi_disk(int disk, import_plan& of);
status keep_tpm_state(int disk, import_plan& of);

}  // namespace muster::adopt
