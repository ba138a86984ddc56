#pragma once
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

/// The tables and keys of the replicated state, and the header of every record.
namespace muster {

using string_map = std::map<std::string, std::string>;
using device_map = std::map<std::string, string_map>;

/// Returns the value of a key, or an empty string if it is not set.
[[gnu::noinline]] inline std::string value_in(const string_map& config, std::string_view key) {
  // Most maps are small, and scanning them is faster than copying the key for a lookup.
  constexpr std::size_t scanned_max = 8;
  auto at = config.size() > scanned_max ? config.find(std::string(key)) : config.begin();
  while (at != config.end() && at->first != key) ++at;
  return at == config.end() ? std::string{} : at->second;
}

/// The tables of the replicated state. The number is the first byte of a record's stored key, so a
/// number must never be reused.
enum class table : std::uint8_t {
  counters = 1,
  cluster = 2,
  server_config = 3,
  member = 4,
  certificate = 5,
  token = 6,
  project = 7,
  profile = 8,
  storage_pool = 9,
  network = 10,
  image = 11,
  image_alias = 12,
  instance = 13,
  proposer = 14,
  seen_request = 15,
  event = 16,
  member_standing = 17,
  cluster_group = 18,
  removed_member = 19,
  warning = 20,
  leftover = 21,
  instance_snapshot = 22,
  backup = 23,
  volume = 24,
  volume_snapshot = 25,
  network_acl = 26,
  address_set = 27,
  network_lease = 28,
  network_forward = 29,
  load_balancer = 30,
  network_zone = 31,
  zone_record = 32,
  vault = 33,
  vault_note = 34,
  host_report = 35,
  event_share = 36,
  evacuation_plan = 37,
  application_revision = 38,
  network_peer = 39,
  device_report = 40,
  access_grant = 41,
  oidc_provider = 42,
  acme_state = 43,
  open_problem = 44,
  delivery_cursor = 45,
  drill_result = 46,
  maintenance_plan = 47,
  volume_replica = 48,
  file_position = 49,
  pending_failover = 50,
  last = pending_failover,
};

/// The key of a record. `project` is unset for tables without projects. For snapshots and backups,
/// `project` holds the id of their instance or volume, so that their names are unique per instance
/// or volume.
struct row_key {
  table where = table::counters;
  project_id project;
  object_id id;
  auto operator<=>(const row_key&) const = default;
};
#define FIELDS_row_key(F) F(where, Table), F(project, Project), F(id, Id)

/// The header that every record of the replicated state begins with.
struct record_head {
  object_id id;
  project_id project;
  log_index created;  ///< the log entry that created the record
  /// The log entry that last changed the record. If-Match is checked against this index.
  log_index modified;
  std::uint64_t created_ms = 0;  ///< creation time, in ms since the epoch
  std::uint64_t modified_ms = 0;
  bool operator==(const record_head&) const = default;
};
#define FIELDS_record_head(F)                                                 \
  F(id, Id), F(project, Project), F(created, Created), F(modified, Modified), \
      F(created_ms, CreatedMs), F(modified_ms, ModifiedMs)

}  // namespace muster
