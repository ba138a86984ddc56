#pragma once
#include "actors/host/qemu/hardware.hpp"

/// The CD-ROMs generated for a VM at each start. One holds the agent and the template files, where
/// the units of Incus images expect them. The other holds the cloud-init data.
namespace muster::instances::vms {

/// Returns the path of muster-agent; empty if it is not installed.
std::string agent_program();
/// Returns the path of a generated CD-ROM image in a VM's run directory.
/// @param name the CD-ROM's key in `hardware::parts`
std::string cdrom_path(const std::string& directory, const std::string& name);
status make_cdroms(const virtual_machine& c, const hardware& of, const std::string& directory);

/// Unpacks the agent's CD-ROM into the directory that the guest mounts by 9p, and returns a
/// descriptor of that directory.
result<int> open_config_share(const virtual_machine& c, const std::string& directory);

}  // namespace muster::instances::vms
