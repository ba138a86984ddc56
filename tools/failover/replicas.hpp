#pragma once
#include "schemas/json/json_reader.hpp"

/// Shows verdicts and replicas, and asks a member to sync or promote them.
namespace muster::tools {

struct replica_options {
  std::string data_dir;
  std::string name;  ///< of the instance; empty in a list: all
  std::string project = "default";
  std::string member{};  ///< that has the replica; empty: all, or the best
  bool as_json = false;
  bool stays_stopped = false;
  bool is_confirmed = false;
};

status list_replicas(const replica_options& with);
status sync_replicas(const replica_options& with);
/// Asks for a confirmation at a terminal. A script gets a warning instead.
status promote_replica(const replica_options& with);

/// Returns "yes: to n2, losing up to 4 s" or "no: REASON".
std::string verdict_sentence(const json_object& verdict);
/// Returns a table with one row for each verdict.
std::string verdict_table(const std::vector<json_object>& verdicts);

}  // namespace muster::tools
