#pragma once
#include "schemas/net/address.hpp"
#include "schemas/records.hpp"

/// The internal names and addresses of overlay networks. Nothing outside the members sees them.
/// Does no I/O.
namespace muster::networks {

/// The veth pair between the host and a network's router.
struct uplink {
  std::string host_name;  ///< name of the host's end; the router's end is "out0"
  net::prefix host4;
  net::prefix router4;
  net::prefix host6;
  net::prefix router6;
  [[nodiscard]] const net::prefix& host(int family) const { return family == 4 ? host4 : host6; }
  [[nodiscard]] const net::prefix& router(int family) const {
    return family == 4 ? router4 : router6;
  }
};
/// Returns the veth pair between the host and an overlay network's router. The pair's name and
/// addresses derive from a number that the cluster allocated to the network. A hash of the data
/// directory is added to that number, so that members that share a host rarely collide.
uplink uplink_of(const std::string& data_dir, const network& overlay);
/// Returns the subnet of all uplink addresses of a family.
net::prefix uplink_subnet(int family);

/// Returns the internal address to which the host translates the listen address of a forward or
/// load balancer when it passes packets to the network's router.
net::address inner_address(const object& published, int family);
net::prefix inner_subnet(int family);

/// Returns the MAC address of a member's end of the tunnels.
net::mac_address tunnel_mac(member_id of);
/// Returns the next-hop address by which other members reach the router of the member `of` through
/// the tunnels. The address is the same in all networks.
net::address hop_address(member_id of, int family);
net::prefix hop_subnet4();
/// Returns the address from which a member's router sends its IPv6 DNS queries to an uplink
/// network.
net::address resolver_address6(member_id of);
/// Returns the subnet that contains all internal addresses of a family.
net::prefix internal_subnet(int family);
/// Returns the id of the kernel's next hop object for a member.
unsigned next_hop_id(member_id of, int family);
/// These two functions return the connection mark and the routing table with which replies are
/// routed back through the member `of`.
unsigned return_mark(member_id of);
unsigned return_table(member_id of);
constexpr unsigned return_mark_mask = 0xffff0000;
/// Returns the address of a member inside WireGuard.
net::address wireguard_address(member_id of);

/// The port at which the host's DNS relay listens on each uplink: see drivers/dns_relay.hpp.
constexpr unsigned dns_relay_port = 28053;

}  // namespace muster::networks
