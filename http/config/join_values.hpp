#pragma once
#include "schemas/spread.hpp"

/// Checks the member-specific values of a joining server against the cluster's records. Pure.
namespace muster::http {

struct join_values {
  std::vector<member_key> used;
  /// Names each value whose pool, network or key the cluster lacks. Empty if there is none.
  std::string unused;
};

join_values sort_join_values(const state_view& s, const std::vector<member_key>& given);

/// Validates the values as `incus storage set` and `incus network set` do.
/// @errors errc::bad_request
status check_join_values(const state_view& s, const std::vector<member_key>& used);

/// Returns what a server with these values must have: `pools`, each with its driver and the
/// server's keys, and `interfaces`, without those that the cluster's networks would create.
std::string join_requirements_json(const state_view& s, const std::vector<member_key>& used);

}  // namespace muster::http
