#pragma once
#include "schemas/basic/result.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/devices/lxc_handle.hpp"
#include "tools/box/files/mounts.hpp"

#include <lxc/lxccontainer.h>

#include <functional>
#include <memory>

namespace muster::instances {

/// Mounts the root file system and writes the configuration: privileged, idmapped, or of an
/// ordinary user. @errors errc::refused with what is missing on this server.
status configure(lxc_container* lxc, const container& c, layout how);
/// Why the last start failed: the first ERROR of the container's log, which tells the cause.
std::string first_lxc_error(const container& c);

}  // namespace muster::instances
