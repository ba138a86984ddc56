#pragma once
#include "http/routing/api.hpp"

/// Renders the snapshots and backups of instances as JSON, in the format of Incus.
namespace muster::http::snapshots_json {
/// @param bytes the disk usage; -1 if it is unknown
std::string snapshot(const state_view& s, const instance_snapshot& of, std::int64_t bytes = -1);
/// Returns, as JSON, the snapshot fields that a client may write. The ETag is computed from this
/// text.
std::string writable(const std::string& expires_at);
std::string backup(const muster::backup& of);
/// Return the instance's snapshots or backups as a JSON list in order of creation, or "null" if
/// there are none.
std::string snapshots_of(const state_view& s, const instance& i);
std::string backups_of(const state_view& s, const instance& i);
}  // namespace muster::http::snapshots_json
