#pragma once
#include "schemas/box/requests.hpp"

/// The commands that convert a registry image to a muster image.
namespace muster::instances {

status run_skopeo(const box::skopeo& request);
status run_umoci(const box::umoci& request);
status pack_bundle(const box::pack_bundle& request);

}  // namespace muster::instances
