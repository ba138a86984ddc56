#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Returns the architectures for which to resolve the image of an instance, the preferred
/// architecture first. The list is never empty. In a cluster of several architectures, asks the
/// leader's scheduler which members would get the instance. Blocks the calling thread.
/// @param i needs its project, type, profiles, configuration and devices, but no image
/// @param target a member, "@GROUP" or empty
/// @errors errc::unavailable if there is no leader
result<std::vector<std::string>> image_architectures_for(const context& ctx, const state_view& s,
                                                         const instance& i,
                                                         const std::string& target);

}  // namespace muster::workflows
