#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/ids/id_ranges.hpp"
#include "actors/instances/limits/lxc_lines.hpp"

/// Prepares the start of an application container. Runs in the helper process (muster-box).
namespace muster::instances {

/// Configuration keys that musterd passes to the helper process: the comma-separated name servers
/// and search domains that the container's networks would provide by DHCP.
inline constexpr const char* dhcp_name_servers_key = "volatile.dns.nameservers";
inline constexpr const char* dhcp_search_key = "volatile.dns.search";

result<std::vector<std::string>> first_process_of(const container& c);
/// Writes the host name and the name servers to the container's /etc. The root file system must be
/// prepared for the start.
status write_hostname_and_resolver(const container& c, layout how);
/// Returns the additional liblxc configuration lines of an application container.
result<lxc_lines> application_lxc_config(const container& c, const id_range& ids);

}  // namespace muster::instances
