#pragma once
#include "actors/workflows/placement/placement.hpp"
#include "http/routing/api.hpp"

/// Reads the placement options of requests.
namespace muster::http {

/// Parses the placement options of a request: `?target=`, and the parameters that a forwarding
/// member adds when it has already chosen the target.
workflows::placement_options requested_placement(const api& a, const request& r);
/// Rewrites the URL of `r` for forwarding to the chosen member `to`: adds the target, the cluster
/// group and the reason for the choice.
void forward_choice(request& r, const instance& what, const member& to);
/// Forwards the request to the leader, and returns the leader's response. Returns nothing if this
/// member is the leader, knows no leader, or got the request from another member.
std::optional<response> forward_to_leader(api& a, const request& r);

}  // namespace muster::http
