#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns the compression of a backup: from the request, else the project, else the server.
/// @errors errc::bad_request
result<std::string> backup_compression(const state_view& s, project_id in, const json_object& body);
/// The metadata in backup/index.yaml of a backup file.
struct backup_index_fields {
  std::string name;
  std::string driver;  ///< the pool's driver
  std::string pool;
  std::string type;  ///< "container", or "custom" for a custom volume
  std::vector<std::string> snapshots;
};
/// Returns the text of backup/index.yaml. `config` is JSON, which YAML parsers accept.
std::string backup_index(const backup_index_fields& what, const std::string& config);
/// Responds with a backup file, which the member `owner` stores at `path`. Blocks the calling
/// thread.
response send_backup(api& a, const request& r, member_id owner, const std::string& path);

/// Checks that a backup which is streamed to the client has no name, and that all members can
/// stream.
status check_direct_backup(const state_view& s, const json_object& body);

}  // namespace muster::http
