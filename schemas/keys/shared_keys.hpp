#pragma once
#include "schemas/config_key.hpp"

/// Key definitions and value kinds that several tables of configuration keys share.
namespace muster {

// Keys that both instances and volumes have.
inline constexpr config_key snapshots_expiry{
    "snapshots.expiry", {"string", values::is_span}, effect::acts,
    secrecy::harmless,  tenant_access::allowed,      "How long snapshots are kept: 2w, or 1d 3H"};
inline constexpr config_key snapshots_expiry_manual{
    "snapshots.expiry.manual",
    {"string", values::is_span},
    effect::acts,
    secrecy::harmless,
    tenant_access::allowed,
    "How long manually created snapshots are kept; unset: as snapshots.expiry"};
/// Returns the definition of the key snapshots.pattern, with `takes` as the validator of its
/// values.
constexpr config_key snapshots_pattern_key(value_kind takes) {
  return {"snapshots.pattern",
          takes,
          effect::acts,
          secrecy::harmless,
          tenant_access::allowed,
          "Pattern for the names of snapshots",
          "snap%d"};
}

/// Validators for the keys that configure the failover replicas of instances and projects.
namespace replica_values {
bool is_healing(std::string_view value);
bool is_count(std::string_view value);
bool is_interval(std::string_view value);

constexpr value_kind healing{"string", is_healing};
constexpr value_kind count{"integer", is_count};
constexpr value_kind interval{"string", is_interval};
}  // namespace replica_values

}  // namespace muster
