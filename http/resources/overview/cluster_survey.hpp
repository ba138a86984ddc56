#pragma once
#include "actors/problems/problem_monitor.hpp"
#include "http/routing/api.hpp"

/// Collects what this member sees of the cluster, for the overview and for the problem monitor.
namespace muster::http {

struct cluster_survey {
  problems::seen_cluster seen;
  std::map<std::string, json_object> reports;  ///< by the name of the member that has answered
};

/// Leaves `seen.without_files` to the caller, because that takes a pass over all instances.
cluster_survey survey_members(api& a, node::runtime& now, const state_view& s, bool has_quorum);
problems::survey_function make_survey_function(api& a);

}  // namespace muster::http
