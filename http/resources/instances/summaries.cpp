#include "http/resources/instances/summaries.hpp"

#include "actors/workflows/failover/assessment.hpp"
#include "http/resources/instances/failed_vms.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/intent.hpp"
#include "schemas/replica_policy.hpp"

namespace muster::http {

std::vector<std::string> instance_summaries(const state_view& s, const std::vector<instance>& rows,
                                            const std::set<member_id>& online) {
  const bool is_clustered = s.only<cluster>().value_or(cluster{}).enabled;
  std::map<member_id, std::string> members;
  for (const auto& m : s.all<member>()) members[m.id()] = is_clustered ? m.name : "none";
  std::map<std::uint64_t, std::string> projects;
  for (const auto& p : s.all<project>()) projects[p.head.id.value] = p.name;
  const auto has_protection = failover::protection_test(s);
  std::vector<std::string> all;
  all.reserve(rows.size());
  for (const auto& row : rows) {
    json_writer w(256);
    w.begin_object()
        .field("id", row.head.id.value)
        .field("name", row.name)
        .field("project", projects[row.head.project.value]);
    w.field("type", row.type)
        .field("status", !online.contains(row.owner) ? "Unreachable"
                         : has_vm_fault(s, row)      ? "Error"
                                                     : instance_json::status_of(row).text);
    w.field("location", members[row.owner])
        .field("description", row.description)
        .field("ephemeral", row.ephemeral);
    w.field("application", row.config.contains(replica_of_key));
    w.field("healing", has_protection(row) ? replica_policy_of(s, row).healing : "");
    if (row.config.contains(origin_key)) w.field("evacuated_from", row.config.at(origin_key));
    w.key("replicas").begin_array();
    for (const auto holder : row.holders)
      if (members.contains(holder)) w.value(members[holder]);
    all.push_back(w.end_array().end_object().take());
  }
  return all;
}

}  // namespace muster::http
