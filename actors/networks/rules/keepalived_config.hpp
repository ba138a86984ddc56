#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"

/// Generates the configuration of keepalived, which moves shared addresses to another member when
/// the member that has them is lost. That works without musterd. Does no I/O.
namespace muster::networks {

/// One VRRP instance: the shared addresses of one IP family on one link.
struct vrrp_instance {
  net::interface_name interface;
  net::address source;              ///< this member's address on the link
  std::vector<net::address> peers;  ///< addresses of the other candidates; empty: multicast
  std::vector<net::address> addresses;
  /// IPv6 addresses that this IPv4 VRRP instance moves together with its own addresses, as members
  /// that run an earlier release expect.
  std::vector<net::address> followers{};
};

/// Returns keepalived's configuration.
/// @param rank this member's rank among the candidates; the first candidate takes an address that
/// no member has yet
std::string keepalived_config(const std::vector<vrrp_instance>& instances, unsigned router_id,
                              std::size_t rank);
/// Returns the shared addresses in a keepalived configuration, which may also be from an earlier
/// release.
std::vector<net::address> addresses_in_config(const std::string& text);

}  // namespace muster::networks
