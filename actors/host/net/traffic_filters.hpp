#pragma once
#include "actors/host/net/qdiscs.hpp"

namespace muster::host_net {

/// Returns whether a tc filter handles the traffic that an interface receives.
result<bool> has_ingress_filter(const netns& where, unsigned link_index);

}  // namespace muster::host_net
