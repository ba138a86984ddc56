#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/ids/id_ranges.hpp"
#include "actors/instances/limits/lxc_lines.hpp"

/// Prepares the start of an application container. For the helper process.
namespace muster::instances {

/// Keys in the helper's configuration: comma-separated DNS settings that the container's networks
/// would provide by DHCP.
inline constexpr const char* told_name_servers_key = "volatile.dns.nameservers";
inline constexpr const char* told_search_key = "volatile.dns.search";

result<std::vector<std::string>> first_process_of(const container& c);
/// Writes the host name and the name servers to the container's /etc. The root file system must be
/// prepared for the start.
status write_hostname_and_resolver(const container& c, layout how);
/// Returns the additional liblxc configuration lines of an application container.
result<lxc_lines> application_lxc_config(const container& c, const id_range& ids);

}  // namespace muster::instances
