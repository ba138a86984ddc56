#pragma once
#include "actors/host/net/links.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/net/uplink_config.hpp"

#include <set>

namespace muster::networks {

/// Returns the uplink's parent interface on this member, after bringing it up.
/// @errors errc::refused: the interface cannot carry traffic
result<host_net::link> usable_parent(const network& uplink, member_id self);

/// The interface "port" of an edge: a macvlan interface on the uplink's parent, or a veth pair if
/// the parent is a bridge. It has the same MAC address on every gateway, so the ARP caches of
/// neighbours stay valid at a failover. Not thread-safe.
class uplink_port {
public:
  explicit uplink_port(host_net::netns edge) : edge_(std::move(edge)) {}

  [[nodiscard]] const host_net::netns& edge() const { return edge_; }

  enum class stage : unsigned char {
    created,  ///< the port is new, and has no tickets
    waiting,
    connected,  ///< `connect` was called in the uplink's current gateway term
  };

  /// Makes sure that a port with the uplink's current settings exists. A new port passes no frames.
  result<stage> prepare(const acting_member& me, const network& uplink,
                        const host_net::link& parent);

  /// Brings the port up, and makes it answer for the destinations that the edge's routes mark.
  status connect(const net::uplink_config& config);

  /// Tells the switches and neighbours where the addresses are.
  [[nodiscard]] status announce() const;

private:
  [[nodiscard]] status bring_up(const net::uplink_config& config) const;

  host_net::netns edge_;
  host_net::link port_;
  std::optional<std::set<net::prefix>> answered_;
};

}  // namespace muster::networks
