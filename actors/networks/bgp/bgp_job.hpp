#pragma once
#include "actors/networks/job.hpp"

namespace muster::networks {

/// Creates the job that keeps this member's BGP sessions and routes equal to the cluster state.
std::unique_ptr<job> make_bgp_job(const member_access& access);

}  // namespace muster::networks
