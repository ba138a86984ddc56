#pragma once
#include "actors/networks/rules/network_model.hpp"

/// The host's firewall rules for one bridge. Table and chain names are those of Incus. Does no I/O.
namespace muster::networks {

/// The nftables tables in which a bridge has chains or sets.
enum class bridge_table : unsigned char {
  filter,  ///< table "inet incus", shared by all bridges: ACLs, isolation, forwards and routing
  nat4,    ///< table "ip muster_NAME": outbound NAT for IPv4
  nat6,    ///< table "ip6 muster_NAME": outbound NAT for IPv6
  ports,   ///< "bridge muster_NAME": marks the packets of isolated NICs, drops tagged frames
};

/// Returns, for each table, the nftables commands that create the bridge's objects; the text is
/// empty for a table without any.
std::map<bridge_table, std::string> bridge_rules(const network_model& model);
/// Returns whether the bridge has ACLs, so that the firewall has to see the packets between two of
/// its ports.
bool has_acls(const network_model& model);

}  // namespace muster::networks
