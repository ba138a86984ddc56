#pragma once
#include "actors/workflows/context.hpp"

namespace muster::failover {

/// Returns why this host cannot start the instance now; empty if it can. Checks interfaces, device
/// nodes, host paths, the addresses and ports of proxies, QEMU and the architecture.
std::string host_obstacle(const workflows::context& ctx, const state_view& s, instance i);
/// Returns which part of the instance would not work on this host although the instance can start;
/// empty if no such part is known.
std::string host_caveat(const state_view& s, const instance& i);
/// Returns a caveat for all instances if this host has no cgroups; otherwise an empty text.
std::string cgroup_caveat();

struct host_defect {
  bool affects_vms = false;  ///< every defect affects containers
  std::string text;
};
/// Checks what all starts on this host need: the helper program, liblxc and user
/// namespaces. Starts a process, and blocks.
std::optional<host_defect> find_host_defect();

}  // namespace muster::failover
