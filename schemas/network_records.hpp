#pragma once
#include "schemas/tables.hpp"

#include <string>
#include <vector>

/// The records that belong to networks: ACLs, leases, forwards, load balancers and DNS zones. Part
/// of schemas/records.hpp, which explains the FIELDS_ macros.
namespace muster {

/// One rule of a network ACL. The fields are strings, as in Incus. An empty field matches anything.
struct acl_rule {
  std::string action;  ///< allow, allow-stateless, drop, reject
  std::string source;  ///< comma-separated addresses, address sets ($NAME) and named subjects
  std::string destination;
  std::string protocol;  ///< icmp4, icmp6, tcp, udp
  std::string source_port;
  std::string destination_port;
  std::string icmp_type;
  std::string icmp_code;
  std::string description;
  std::string state;  ///< enabled, disabled, logged
  bool operator==(const acl_rule&) const = default;
};
#define FIELDS_acl_rule(F)                                                                      \
  F(action, Action), F(source, Source), F(destination, Destination), F(protocol, Protocol),     \
      F(source_port, SourcePort), F(destination_port, DestinationPort), F(icmp_type, IcmpType), \
      F(icmp_code, IcmpCode), F(description, Description), F(state, State)

/// A network ACL: rules for the networks and NICs that name it in `security.acls`. An ACL is stored
/// in the same project as the networks.
struct network_acl {
  static constexpr table where = table::network_acl;
  record_head head;
  std::string name;
  std::string description;
  string_map config;
  std::vector<acl_rule> ingress;
  std::vector<acl_rule> egress;
  bool operator==(const network_acl&) const = default;
};
#define FIELDS_network_acl(F)                                                         \
  F(name, Name), F(description, Description), F(config, Config), F(ingress, Ingress), \
      F(egress, Egress)

/// A set of addresses that ACL rules refer to as $NAME.
struct address_set {
  static constexpr table where = table::address_set;
  record_head head;
  std::string name;
  std::string description;
  string_map config;
  std::vector<std::string> addresses;
  bool operator==(const address_set&) const = default;
};
#define FIELDS_address_set(F) \
  F(name, Name), F(description, Description), F(config, Config), F(addresses, Addresses)

/// An address that is leased to a NIC of an instance. head.project is the network's id, which makes
/// the address unique on that network.
struct network_lease {
  static constexpr table where = table::network_lease;
  record_head head;
  std::string name;  ///< the leased IP address
  object_id holder;  ///< the instance that has the lease
  std::string device;
  bool operator==(const network_lease&) const = default;
};
#define FIELDS_network_lease(F) F(name, Name), F(holder, Holder), F(device, Device)

struct forward_port {
  std::string protocol;  ///< tcp or udp
  std::string listen_port;
  std::string target_address;
  std::string target_port;
  std::string description;
  bool snat = false;
  bool operator==(const forward_port&) const = default;
};
#define FIELDS_forward_port(F)                                                         \
  F(protocol, Protocol), F(listen_port, ListenPort), F(target_address, TargetAddress), \
      F(target_port, TargetPort), F(description, Description), F(snat, Snat)

/// An external address that is forwarded to instances. head.project is the network's id.
struct network_forward {
  static constexpr table where = table::network_forward;
  record_head head;
  project_id home;   ///< the network's project
  std::string name;  ///< the listen address
  std::string description;
  string_map config;
  std::vector<forward_port> ports;
  /// The only member that serves the forward. Unset if the network is cluster-wide.
  member_id location;
  /// A number from which the forward's internal address on an overlay network is derived. The state
  /// machine allocates it, starting at 1. It is 0 on a bridge, and while the cluster's format level
  /// is below 11.
  std::uint32_t inner_number = 0;
  bool operator==(const network_forward&) const = default;
};
#define FIELDS_network_forward(F)                                                                \
  F(home, Home), F(name, Name), F(description, Description), F(config, Config), F(ports, Ports), \
      F(location, Location), F(inner_number, InnerNumber, sixth, 1)

struct balancer_backend {
  std::string name;
  std::string description;
  std::string target_address;
  std::string target_port;
  bool operator==(const balancer_backend&) const = default;
};
#define FIELDS_balancer_backend(F)                                              \
  F(name, Name), F(description, Description), F(target_address, TargetAddress), \
      F(target_port, TargetPort)

struct balancer_port {
  std::string description;
  std::string protocol;
  std::string listen_port;
  std::vector<std::string> backends;
  bool operator==(const balancer_port&) const = default;
};
#define FIELDS_balancer_port(F)                                                   \
  F(description, Description), F(protocol, Protocol), F(listen_port, ListenPort), \
      F(backends, Backends)

/// A load balancer: an external address with several instances behind each port. head.project is
/// the network's id.
struct load_balancer {
  static constexpr table where = table::load_balancer;
  record_head head;
  project_id home;
  std::string name;
  std::string description;
  string_map config;
  std::vector<balancer_backend> backends;
  std::vector<balancer_port> ports;
  /// A number from which the balancer's internal address on an overlay network is derived. It is
  /// unique among forwards and load balancers.
  std::uint32_t inner_number = 0;
  bool operator==(const load_balancer&) const = default;
};
#define FIELDS_load_balancer(F)                                                 \
  F(home, Home), F(name, Name), F(description, Description), F(config, Config), \
      F(backends, Backends), F(ports, Ports), F(inner_number, InnerNumber, sixth, 1)

/// One network's consent to exchange traffic with another. The peering is in effect while both
/// networks have such a record. head.project is the network's id.
struct network_peer {
  static constexpr table where = table::network_peer;
  record_head head;
  project_id home;  ///< the network's project
  std::string name;
  std::string description;
  string_map config;
  std::string target_project;
  std::string target_network;
  /// The network that the two names referred to. The state machine sets it once, so the consent
  /// never passes to a later network of the same name.
  row_key target{};
  bool operator==(const network_peer&) const = default;
};
#define FIELDS_network_peer(F)                                                  \
  F(home, Home), F(name, Name), F(description, Description), F(config, Config), \
      F(target_project, TargetProject), F(target_network, TargetNetwork), F(target, Target)

/// A DNS zone that publishes instance names to external DNS servers.
struct network_zone {
  static constexpr table where = table::network_zone;
  record_head head;
  std::string name;
  std::string description;
  string_map config;
  bool operator==(const network_zone&) const = default;
};
#define FIELDS_network_zone(F) F(name, Name), F(description, Description), F(config, Config)

struct zone_entry {
  std::string type;
  std::string value;
  std::uint64_t ttl = 0;  ///< the time to live in seconds; 0 selects the default
  bool operator==(const zone_entry&) const = default;
};
#define FIELDS_zone_entry(F) F(type, Type), F(value, Value), F(ttl, Ttl)

/// A user-defined DNS record of a zone. head.project is the zone's id.
struct zone_record {
  static constexpr table where = table::zone_record;
  record_head head;
  project_id home;  ///< the zone's project
  std::string name;
  std::string description;
  string_map config;
  std::vector<zone_entry> entries;
  bool operator==(const zone_record&) const = default;
};
#define FIELDS_zone_record(F) \
  F(home, Home), F(name, Name), F(description, Description), F(config, Config), F(entries, Entries)

/// The network configuration of a member's host, without the objects that muster created. Subnets,
/// listen addresses and ports are checked against these reports. head.id is the member id.
struct host_report {
  static constexpr table where = table::host_report;
  record_head head;
  std::vector<std::string> addresses;  ///< the host's addresses, such as "192.0.2.1/24"
  /// The destinations of the host's routes, without default routes.
  std::vector<std::string> routes;
  std::vector<std::string> gateways;
  /// The listening sockets of the host's services, such as "tcp 0.0.0.0 22".
  std::vector<std::string> listeners;
  /// Listen addresses of forwards and load balancers that keepalived has assigned to this member.
  std::vector<std::string> shared_addresses;
  /// The IP address for tunnels, if the member's cluster address is a host name.
  std::string tunnel_address;
  bool operator==(const host_report&) const = default;
};
#define FIELDS_host_report(F)                                                                 \
  F(addresses, Addresses), F(routes, Routes), F(gateways, Gateways), F(listeners, Listeners), \
      F(shared_addresses, SharedAddresses), F(tunnel_address, TunnelAddress)

/// Lists the structs that are nested in the network records, for code generation by macros.
#define NETWORK_PARTS(P) \
  P(acl_rule) P(forward_port) P(balancer_backend) P(balancer_port) P(zone_entry)

}  // namespace muster
