#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/config_key.hpp"
#include "schemas/state_view.hpp"

/// The server keys for outside services: OIDC, ACME, logging targets and the heartbeat. Does no
/// I/O.
namespace muster::http {

std::span<const config_key> service_keys();
bool has_service_keys(const string_map& config);
/// Checks the rules that involve several keys, or the cluster. Missing keys are accepted, because
/// users set keys one at a time.
/// @param replaces_all whether the stored keys that `changes` lacks are unset
status check_service_keys(const state_view& s, const string_map& changes, bool replaces_all);

}  // namespace muster::http
