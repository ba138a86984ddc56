#pragma once

/// The types of the warnings about networks.
namespace muster::networks {

/// The type of a warning about a network.
constexpr const char* rules_missing = "Network rules are not in force";
/// Prefix of a `rules_missing` message if the firewall rules themselves could not be loaded.
constexpr const char* load_failure = "Failed to load the firewall rules: ";
constexpr const char* listeners_missing = "Addresses of forwards are not answered";
constexpr const char* traffic_dropped = "Network traffic is dropped by a firewall";
constexpr const char* invalid_stored_value = "Network has an invalid stored value";
/// The type of a warning about an uplink network. The member does not become its gateway.
constexpr const char* uplink_unusable = "Member cannot be the gateway of an uplink network";
/// The types of warnings about this member's BGP speaker.
constexpr const char* bgp_not_applied = "BGP configuration is not in force";
constexpr const char* bgp_session_down = "BGP session is down";
/// The type of a warning about another member that is online.
constexpr const char* route_missing = "Networks do not reach a member";
/// The type of a warning about this member.
constexpr const char* routes_missing = "Routes to instances are missing";
/// The type of a warning about one zone, or about this member if all zones are affected.
constexpr const char* zones_missing = "Network zones are not answered";

}  // namespace muster::networks
