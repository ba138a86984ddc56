#pragma once
#include "actors/host/net/netns.hpp"
#include "schemas/basic/strong.hpp"
#include "storage/threads/resource_lock.hpp"

#include <map>

/// The edge of an uplink network is a network namespace on each member. The routers of all overlay
/// networks on that uplink connect to the edge, which routes by destination and keeps no connection
/// state. Only on the uplink's gateway member does the edge also have the interface "port", which
/// leads to the uplink's parent interface.
namespace muster::networks {

/// The protocol number of those routes of an edge for whose destinations the gateway answers ARP
/// and NDP.
constexpr unsigned answered_protocol = 187;

host_net::netns edge_of(const std::string& data_dir, object_id uplink);
/// Returns this member's edges, by the ids of their uplinks.
std::map<object_id, host_net::netns> existing_edges(const std::string& data_dir);

/// Disconnects an edge from its uplink.
status delete_port(const host_net::netns& edge);

/// Serializes the creation and removal of edges, which the jobs of several networks share.
storage::resource_lock lock_edges(const std::string& data_dir);

}  // namespace muster::networks
