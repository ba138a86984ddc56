#pragma once
#include "http/routing/api.hpp"

/// Instances of images that lie in an OCI registry.
namespace muster::http {

/// The record of the new instance, once its image is here.
using wish_reader = std::function<result<instance>(const state_view&, const image&)>;
/// None: the request names no registry, or the cluster has that image. The leader pulls, so that
/// it is done once.
std::optional<response> create_of_registry(api& a, const request& r, const state_view& s,
                                           const json_object& body, wish_reader read);

}  // namespace muster::http
