#pragma once
#include "actors/workflows/placement/placement.hpp"
#include "http/routing/api.hpp"

/// Reads the placement options of requests.
namespace muster::http {

/// Parses `?target=`, and the parameters added by a member that has already chosen.
workflows::placement_options requested_placement(const api& a, const request& r);
/// Adds the reason for the choice to `r`, the request that is forwarded to the chosen member.
void forward_choice(request& r, const instance& what, const member& to);
/// Forwards the request to the leader. Returns nothing if this member leads, knows no leader, or
/// got the request from another member.
std::optional<response> forward_to_leader(api& a, const request& r);

}  // namespace muster::http
