#pragma once
#include "actors/networks/job.hpp"

namespace muster::networks {

class wireguard;

/// Creates the job that maintains what all networks of this member share: the host's firewall, the
/// addresses that move between members by VRRP, routes to instances, ACL logs, and the report of
/// the host's addresses, routes and ports.
std::unique_ptr<job> make_host_job(const member_access& access, wireguard& encryption);
/// Creates the job that runs the DNS server for network zones.
std::unique_ptr<job> make_zones_job(const member_access& access);

}  // namespace muster::networks
