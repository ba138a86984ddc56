#pragma once
#include "schemas/json/json_reader.hpp"

/// `muster replica`: shows whether instances can fail over (their verdicts) and lists their
/// replicas, and asks a member to sync or promote replicas.
namespace muster::tools {

struct replica_options {
  std::string data_dir;
  std::string name;  ///< the instance's name; if empty, all instances are listed
  std::string project = "default";
  /// The member whose replica is meant. If empty, all replicas are synced, or the best is promoted.
  std::string member{};
  bool as_json = false;
  bool stays_stopped = false;
  bool is_confirmed = false;
  bool is_full = false;
  bool is_member_off = false;
};

status list_replicas(const replica_options& with);
status sync_replicas(const replica_options& with);
/// Makes a replica the instance's live copy after its member was lost. Asks for confirmation at a
/// terminal, and only prints a warning in a script.
status drop_replicas(const replica_options& with);
status promote_replica(const replica_options& with);

/// Formats whether an instance can fail over: "yes: to n2, losing up to 4 s" or "no: REASON".
std::string verdict_sentence(const json_object& verdict);
/// Returns a table that shows for each instance whether it can fail over.
std::string verdict_table(const std::vector<json_object>& verdicts);

}  // namespace muster::tools
