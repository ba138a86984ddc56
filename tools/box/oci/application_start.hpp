#pragma once
#include "actors/host/limits/id_ranges.hpp"
#include "actors/host/limits/lxc_lines.hpp"
#include "storage/instances/container_files.hpp"

/// Prepares the start of an application container. Runs in the helper process (muster-box).
namespace muster::instances {

result<std::vector<std::string>> first_process_of(const container& c);
/// Writes the host name and the name servers to the container's /etc. The root file system must be
/// prepared for the start.
status write_hostname_and_resolver(const container& c, layout how);
/// Returns the additional liblxc configuration lines of an application container.
result<lxc_lines> application_lxc_config(const container& c, const id_range& ids);

}  // namespace muster::instances
