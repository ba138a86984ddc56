#pragma once
#include "schemas/state_view.hpp"

#include <array>

/// Limits on the number of a project's objects, from levels::sixth on. Does no I/O.
namespace muster::state {

struct project_quota {
  table where;
  std::string_view key;
  std::string_view noun;  ///< plural name of the objects, for error messages
  /// The limit for restricted projects that do not set the key. All members must apply the same
  /// limit, so changing it requires a new format level of the cluster.
  std::uint64_t restricted_default;
};

inline constexpr std::array project_quotas{
    project_quota{table::network_acl, "limits.network-acls", "network ACLs", 1000},
    project_quota{table::address_set, "limits.network-address-sets", "network address sets", 1000},
    project_quota{table::zone_record, "limits.network-zone-records", "network zone records",
                  10'000},
    project_quota{table::network_zone, "limits.network-zones", "network zones", 100},
    project_quota{table::profile, "limits.profiles", "profiles", 2000}};

/// Returns the limit that is in force for a project, if there is one.
std::optional<std::uint64_t> quota_limit(const project& p, const project_quota& quota);
std::uint64_t quota_usage(const state_view& s, const project& p, const project_quota& quota);

/// Refuses a new object beyond its project's quota, and a quota that is set below the usage.
/// @param old null if the object is new. @errors errc::bad_request
status check_quotas(const state_view& s, const object* old, const object& next);

}  // namespace muster::state
