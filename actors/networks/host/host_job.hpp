#pragma once
#include "actors/networks/job.hpp"

namespace muster::networks {

class wireguard;

/// What all networks of this member have in common: the host's firewall, shared addresses, routes
/// to instances, ACL logs, and the report on the host.
std::unique_ptr<job> make_host_job(const member_access& access, wireguard& encryption);
/// The DNS server for network zones.
std::unique_ptr<job> make_zones_job(const member_access& access);

}  // namespace muster::networks
