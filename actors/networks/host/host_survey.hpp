#pragma once
#include "actors/networks/host/shared_addresses.hpp"
#include "schemas/acting_member.hpp"

/// Finds the host's addresses, routes and listening ports, other than those that muster has added
/// to networks.
namespace muster::networks {

constexpr std::size_t reported_items_max = 512;  ///< the most entries in each list of a host report

/// Returns the addresses of the host, without those that muster has added.
std::vector<net::prefix> foreign_addresses(const std::string& data_dir, const state_view& s,
                                           const host_links& host, const shared_addresses& shared);

/// Returns the report of this host's addresses, routes and listening ports. The field `head`, which
/// identifies the record in the cluster state, is not filled in.
/// @param resolves_name whether to look up the member's host name again, which can take seconds
result<host_report> survey_host(const std::string& data_dir, const acting_member& me,
                                const host_links& host, const shared_addresses& shared,
                                bool resolves_name);

}  // namespace muster::networks
