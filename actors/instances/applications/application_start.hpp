#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/ids/id_ranges.hpp"
#include "actors/instances/limits/lxc_lines.hpp"

/// How an application container starts, for the helper process.
namespace muster::instances {

/// In the configuration that the helper gets: what its networks would tell by DHCP, with commas.
inline constexpr const char* told_name_servers_key = "volatile.dns.nameservers";
inline constexpr const char* told_search_key = "volatile.dns.search";

result<std::vector<std::string>> first_process_of(const container& c);
/// Its name and name servers go to its /etc. Its root is laid out for the start.
status write_names(const container& c, layout how);
/// What liblxc is told beside that.
result<lxc_lines> application_lines(const container& c, const id_range& ids);

}  // namespace muster::instances
