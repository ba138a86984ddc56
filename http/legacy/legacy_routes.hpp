#pragma once
#include "actors/workflows/calls.hpp"
#include "http/routing/api.hpp"

/// Adapters between typed calls and the routes of releases up to format level 10, for rolling
/// upgrades. Each adapter serves both directions. This directory can be deleted together with the
/// support for those releases.
namespace muster::http {

/// Translates a call to the route of earlier releases: see `rpc::legacy_translation`.
std::optional<rpc::http_call> legacy_call(const rpc::encoded_call& call);
/// Serves the routes that earlier releases use, by translating each request to a call.
void add_legacy_routes(router& routes, api& a);
result<workflows::calls::connect_to_vm> legacy_vm_connection(const request& r);

}  // namespace muster::http
