#pragma once
#include "actors/workflows/context.hpp"

namespace muster::failover {

/// Returns why this host cannot start the instance now; empty if it can. Checks interfaces, device
/// nodes, host paths, the addresses and ports of proxies, QEMU and the architecture.
std::string host_obstacle(const workflows::context& ctx, const state_view& s, instance i);

}  // namespace muster::failover
