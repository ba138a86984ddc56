#pragma once
#include "http/routing/api.hpp"

/// Snapshots and backups of instances as Incus shows them.
namespace muster::http::snapshots_json {
std::string snapshot(const state_view& s, const instance_snapshot& of);
/// Returns the fields that a client may write back, from which the ETag is computed.
std::string writable(const std::string& expires_at);
std::string backup(const muster::backup& of);
/// Return JSON lists in order of creation, or "null" if there are no items.
std::string snapshots_of(const state_view& s, const instance& i);
std::string backups_of(const state_view& s, const instance& i);
}  // namespace muster::http::snapshots_json
