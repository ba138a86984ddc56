#pragma once
#include "http/routing/api.hpp"

/// Joins this server to a cluster. `PUT /1.0/cluster` and `musterd --join` both use this code.
namespace muster::http {

struct join_report {
  string_map failed;  ///< the error of each pool and network that could not be created, by name
  std::vector<std::string> warnings;  ///< everything that the operator should read
};

/// Checks the member-specific values in the cluster and on this server, joins, and waits for this
/// member's pools, networks and role. A refused join leaves the token usable. Blocks.
result<join_report> join_cluster(api& a, const node::join_intent& intent);

}  // namespace muster::http
