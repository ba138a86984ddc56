#pragma once
#include "actors/state/networks/acl_rules.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "actors/state/networks/isolation.hpp"
#include "actors/state/networks/port_mappings.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/net/uplink_config.hpp"

/// Everything that the cluster state says about one bridge or overlay network, as typed values.
/// Rules, routes and generated files are written from this model alone. Does no I/O.
namespace muster::networks {

/// The action for a connection that no ACL rule matches.
struct default_action {
  state::acl_action action = state::acl_action::reject;
  bool is_logged = false;
  bool is_configured = false;
  auto operator<=>(const default_action&) const = default;
};

/// The ACLs of a network, or of a NIC together with those of its network. Without ACLs, all
/// traffic passes.
struct acl_policy {
  std::set<std::string> acls;
  default_action ingress;
  default_action egress;
  bool operator==(const acl_policy&) const = default;
  bool operator<(const acl_policy& other) const {
    return std::tie(acls, ingress, egress) < std::tie(other.acls, other.ingress, other.egress);
  }
};

/// A NIC on the network.
struct network_port {
  member_id owner;
  /// The instance's DNS name; unset if its name is not valid in DNS.
  std::optional<net::dns_name> name;
  /// Every name that the NIC's host-side interface may have.
  std::vector<net::interface_name> interfaces;
  std::vector<net::address> addresses;
  /// On an overlay network, the MAC-derived IPv6 address of a NIC that also has a static address.
  /// An instance that an earlier release started uses the derived address.
  std::optional<net::address> derived_address;
  std::vector<net::prefix> routes;           ///< further subnets that are routed to the NIC
  std::vector<net::prefix> external_routes;  ///< the subnets in `routes` that the host also routes
  acl_policy policy;

  std::vector<net::address> external_addresses;  ///< the NIC's source addresses on the uplink
  unsigned priority = 0;                         ///< of the packets that the NIC sends

  /// The VLAN of a NIC that is nested in another overlay NIC of its instance.
  struct nesting {
    std::string network;    ///< the local name of the parent's network
    std::string interface;  ///< the parent's interface in the router of that network
    unsigned vlan = 0;
    net::mac_address hwaddr;  ///< of the nested NIC
  };
  std::optional<nesting> nested;

  /// Returns the NIC's addresses and routes.
  [[nodiscard]] std::vector<net::range> ranges() const;
};

/// A forward or load balancer of the network.
struct network_service {
  state::published_address published;
  /// Only on overlay networks: the internal address to which the host translates the listen address
  /// when it passes packets to the network's router.
  net::address inner;
  bool operator==(const network_service&) const = default;
};

/// The destinations that an isolated NIC cannot connect to.
struct protected_addresses {
  std::vector<net::range> ranges;
  /// Forwarded ports at the members' own addresses, which isolated NICs may still connect to.
  std::vector<state::published_address> exceptions;
};

/// The uplink network of an overlay network.
struct uplink_attachment {
  object_id id;
  net::uplink_config config;
  member_id gateway;
  std::vector<net::prefix> external;  ///< see `state::external_prefixes`
};

/// Another overlay network with which this network is peered.
struct peer_link {
  object_id id;
  std::string local_name;
  std::string subject;  ///< the name of the peer in ACL rules
  std::vector<net::prefix> routes;
};

struct network_model {
  std::string mac_pattern;  ///< for the MAC address of a bridge
  network row;
  net::network_config config;
  member_id self;
  log_index applied;  ///< log index from which the model was built
  std::vector<state::member_host> hosts;
  /// All encrypted networks, whose records hold the members' keys. Empty unless this network is
  /// encrypted.
  std::vector<network> encrypted_networks;
  std::vector<network_port> ports;
  acl_policy policy;
  /// The ACLs that the policies refer to, by name. The value is unset if the ACL is missing or does
  /// not parse.
  std::map<std::string, std::optional<state::parsed_acl>> acls;
  /// The addresses of each named subject in the ACL rules: "$SET", "@internal" or the name of an
  /// ACL.
  std::map<std::string, std::vector<net::range>> subjects;
  std::vector<network_service> services;
  /// For an overlay network, pairs of an application's DNS name and the address of a serving
  /// replica.
  std::vector<std::pair<net::dns_name, net::address>> application_names;
  state::isolation isolated = state::isolation::nobody;
  /// The host-side interfaces of this member's isolated NICs, which must not reach the members'
  /// services or other projects' networks.
  std::set<std::string> isolated_interfaces;
  /// Whether some isolated interfaces belong to NICs that were removed from the cluster state but
  /// are still plugged in.
  bool has_removed_nics = false;
  protected_addresses protect;
  /// Whether the cluster may have members of an earlier release, which do not check the traffic
  /// that arrives through the tunnel.
  bool has_older_members = false;
  std::optional<uplink_attachment> uplink;
  std::vector<peer_link> peers;
  std::vector<net::range> internal;   ///< the subnets, and the routes of the NICs
  std::vector<std::string> problems;  ///< messages about stored values that do not parse
};

}  // namespace muster::networks
