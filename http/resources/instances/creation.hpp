#pragma once
#include "actors/workflows/images/remote/remote_image.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "http/routing/api.hpp"

/// Handles the request for a new instance: parses its configuration, finds its image and its
/// member, and starts the operation there.
namespace muster::http {

/// A function that returns the architectures for which to resolve a remote image alias, the
/// preferred architecture first.
using architecture_source = std::function<result<std::vector<std::string>>()>;

/// Returns the image that a request's "source" names. For the source types "none" and "migration",
/// returns an empty image.
result<image> resolve_image(api& a, const request& r, const state_view& s,
                            const json_object& source, bool of_vm,
                            const architecture_source& wanted_architectures);
/// Checks that the image suits the instance's type.
/// @errors errc::bad_request
status check_image_type(const image& from, const instance& i);
bool names_server(const json_object& source);
/// Parses the remote image that a request's "source" names, and decides whether the client may use
/// this host as the image server.
result<workflows::image_query> image_query_of(api& a, const request& r, const json_object& source);
/// Returns the function that fetches an instance's image; empty if the cluster has the image.
result<workflows::image_source> image_source_of(api& a, const request& r, const json_object& source,
                                                const instance& i);

/// Parses the placement options of a request: `?target=`, and the parameters that a forwarding
/// member adds when it has already chosen the target.
workflows::placement_options requested_placement(const api& a, const request& r);
/// Returns the response to `?explain=1`: the chosen member, and the reason.
response explain_placement(const instance& what, const member& to);
/// Rewrites the URL of `r` for forwarding to the chosen member `to`: adds the target, the cluster
/// group and the reason for the choice.
void forward_choice(request& r, const instance& what, const member& to);

}  // namespace muster::http
