#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The host's firewall rules for one bridge. Table and chain names are those of Incus. Pure.
namespace muster::networks {

/// The tables that a bridge has objects in.
enum class bridge_table : unsigned char {
  filter,  ///< "inet incus", shared by all bridges: ACLs, isolation, forwards and routing
  nat4,    ///< "ip muster_NAME"
  nat6,    ///< "ip6 muster_NAME"
  ports,   ///< "bridge muster_NAME": marks the packets of isolated NICs, drops tagged frames
};

/// Returns the commands that create the bridge's objects in each table; empty where it has none.
std::map<bridge_table, std::string> bridge_rules(const network_model& model);
/// Returns whether the firewall has to see the packets between two ports of the bridge.
bool has_acls(const network_model& model);

}  // namespace muster::networks
