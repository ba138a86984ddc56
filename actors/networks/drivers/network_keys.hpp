#pragma once
#include "actors/reconcile/driver.hpp"
#include "schemas/net/network_config.hpp"

/// The configuration keys of bridges and overlay networks, and their default values. Does no I/O.
namespace muster::networks {

namespace network_values {

template <auto Parse>
bool parses(std::string_view value) {
  constexpr std::size_t length_max = 1024;
  return value.size() <= length_max && Parse(value).has_value();
}
template <auto Parse>
bool parses_or_is_none(std::string_view value) {
  return value == "none" || parses<Parse>(value);
}
template <auto Parse>
bool is_gateway(std::string_view value) {
  return value == "auto" || parses_or_is_none<Parse>(value);
}
bool is_verdict(std::string_view value);
bool is_vlan(std::string_view value);

constexpr value_kind gateway4{"string", is_gateway<net::parse_gateway4>};
constexpr value_kind gateway6{"string", is_gateway<net::parse_gateway6>};
constexpr value_kind address4{"string", parses<net::parse_address4>};
constexpr value_kind address6{"string", parses<net::parse_address6>};
constexpr value_kind addresses{"string", parses<net::parse_addresses>};
constexpr value_kind routes{"string", parses<net::parse_routes>};
constexpr value_kind dhcp_gateway{"string", parses_or_is_none<net::parse_address4>};
constexpr value_kind dhcp_ranges{"string", parses<net::parse_dhcp_ranges>};
constexpr value_kind dhcp_routes{"string", parses<net::parse_dhcp_routes>};
constexpr value_kind lease_time{"string", parses<net::lease_time::parse>};
constexpr value_kind dns_name{"string", parses<net::dns_name::parse>};
constexpr value_kind dns_names{"string", parses<net::parse_dns_names>};
constexpr value_kind object_names = dns_names;  ///< names of ACLs or zones
constexpr value_kind interface_name{"string", parses<net::interface_name::parse>};
constexpr value_kind interface_names{"string", parses<net::parse_external_ports>};
constexpr value_kind verdict{"string", is_verdict};
constexpr value_kind vlan{"integer", is_vlan};

}  // namespace network_values

/// Returns the configuration keys for ACLs, isolation and DNS zones, which bridges and overlay
/// networks share.
std::vector<config_key> common_network_keys();
/// Replaces "auto" by a subnet that no network and no member uses, and turns on NAT for it.
void choose_subnets(const state_view& state, string_map& config,
                    const keeper::random_source& random);
/// Checks changed DHCP settings: each list must fit into a DHCP option, and the ranges must be
/// within the network's subnet.
/// @errors errc::bad_request
status check_dhcp(const string_map& before, const string_map& config);

std::vector<config_key> bridge_keys();
void fill_bridge_defaults(const state_view& state, string_map& config,
                          const keeper::random_source& random);
status check_bridge(const string_map& before, const string_map& config);

std::vector<config_key> overlay_keys();
void fill_overlay_defaults(const state_view& state, string_map& config,
                           const keeper::random_source& random);
status check_overlay(const string_map& before, const string_map& config);

}  // namespace muster::networks
