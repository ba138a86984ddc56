#pragma once
#include "actors/instances/machines/hardware.hpp"

/// The CD-ROMs that the server gives a machine, made at each start: the agent with the files of its
/// templates, where the units of Incus's images look for theirs, and the data for cloud-init.
namespace muster::instances::machines {

/// Where muster-agent lies; empty: it is not installed.
std::string agent_program();
/// In the folder of a run. @param name of its part
std::string cdrom_in(const std::string& folder, const std::string& name);
status make_cdroms(const container& c, const hardware& of, const std::string& folder);

}  // namespace muster::instances::machines
