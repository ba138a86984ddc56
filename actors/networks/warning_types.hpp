#pragma once

/// The types of the warnings about networks.
namespace muster::networks {

/// A warning about a network.
constexpr const char* rules_missing = "Network rules are not in force";
/// Begins the message of `rules_missing` if the firewall rules themselves are not loaded.
constexpr const char* load_failure = "Failed to load the firewall rules: ";
constexpr const char* listeners_missing = "Addresses of forwards are not answered";
constexpr const char* traffic_dropped = "Network traffic is dropped by a firewall";
constexpr const char* invalid_stored_value = "Network has an invalid stored value";
/// A warning about another member that is online.
constexpr const char* route_missing = "Networks do not reach a member";
/// A warning about this member.
constexpr const char* routes_missing = "Routes to instances are missing";
/// A warning about one zone, or about this member for all zones.
constexpr const char* zones_missing = "Network zones are not answered";

}  // namespace muster::networks
