#pragma once
#include "http/routing/api.hpp"

/// Creates instances from images in an OCI registry.
namespace muster::http {

/// Builds the new instance's record once its image has been pulled.
using instance_builder = std::function<result<instance>(const state_view&, const image&)>;
/// Creates an instance from a registry image. Returns nothing if the request names no registry, or
/// the cluster has the image. The leader pulls, so that the image is pulled only once.
std::optional<response> create_from_registry(api& a, const request& r, const state_view& s,
                                             const json_object& body, instance_builder read);

}  // namespace muster::http
