#pragma once

namespace muster::networks {

/// Prefix of a `network_rules_missing` warning if the firewall rules themselves failed to load.
constexpr const char* load_failure = "Failed to load the firewall rules: ";

}  // namespace muster::networks
