#pragma once

/// Types of warnings about what passes on networks.
namespace muster::networks {

/// Of a network.
constexpr const char* rules_missing = "Network rules are not in force";
constexpr const char* doors_missing = "Addresses of forwards are not answered";
/// Of a member that is online.
constexpr const char* way_missing = "Networks do not reach a member";
/// Of this member.
constexpr const char* routes_missing = "Routes to instances are missing";
/// Of one zone, or of this member for all.
constexpr const char* zones_missing = "Network zones are not answered";

}  // namespace muster::networks
