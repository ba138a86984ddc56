#pragma once
#include "actors/keeper/driver.hpp"

/// Parts of the network type "bridge" that have files of their own.
namespace muster::keeper {

std::vector<config_key> bridge_keys();
/// Of networks with ACLs.
std::vector<config_key> rule_keys();
/// Zones with names of its containers.
std::vector<config_key> zone_keys();
/// What keys of networks with addresses take.
namespace network_values {
bool is_address(std::string_view v);
bool is_address6(std::string_view v);
bool is_ranges(std::string_view v);
bool is_routes(std::string_view v);
bool is_gateway(std::string_view v);
bool is_lease_time(std::string_view v);
bool is_list(std::string_view v);
bool is_ip_list(std::string_view v);
/// What becomes of a packet.
bool is_verdict(std::string_view v);
constexpr value_kind verdict{"string", is_verdict};
bool is_vlan(std::string_view v);
constexpr value_kind vlan{"integer", is_vlan};
}  // namespace network_values
/// A subnet that no network of the cluster has, and one that nobody has by chance.
std::string free_subnet(const state_view& state, const any_number& chance);
std::string private_subnet6(std::uint64_t chance);
void fill_bridge(const state_view& state, string_map& config, const any_number& chance);
status check_bridge(const string_map& before, const string_map& config);
std::string missing_of_bridge(const wish& w);
/// The kernel forwards IPv6 for the whole server, or not at all.
void forward_v6();
bool forwards_v6();

}  // namespace muster::keeper
