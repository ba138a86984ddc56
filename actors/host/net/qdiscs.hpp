#pragma once
#include "actors/host/net/netns.hpp"

namespace muster::host_net {

/// Tells which queueing disciplines were added to an interface. The kernel's default qdisc does not
/// count.
struct added_qdiscs {
  bool has_root = false;
  bool has_ingress = false;
};
result<added_qdiscs> qdiscs_of(const netns& where, unsigned link_index);

}  // namespace muster::host_net
