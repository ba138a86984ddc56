#pragma once
#include "actors/reconcile/driver.hpp"

/// The configuration keys with which physical networks and bridges serve as uplinks and name BGP
/// peers. Does no I/O.
namespace muster::networks {

std::vector<config_key> physical_uplink_keys();
std::vector<config_key> bridge_uplink_keys();

/// Checks that the ranges for overlay networks fit the subnet, and that DHCP does not assign them.
/// @errors errc::bad_request
status check_uplink_ranges(const string_map& config);

/// Returns whether members below format level 11 would ignore this value of a network's key.
bool is_recent_setting(std::string_view type, const std::string& key, const std::string& value);

}  // namespace muster::networks
