#pragma once
#include "actors/problems/problem.hpp"
#include "http/message/metric_page.hpp"
#include "schemas/json/json_writer.hpp"

/// The views of the cluster's problems in the REST API and in the metrics.
namespace muster::http {

/// Writes the fields "problems_open" and "problems". A shortened list has each kind at least once.
void write_problems(json_writer& w, const std::vector<problems::problem>& all);
/// @param only_project if not empty, counts only the problems of this project
void write_problem_metrics(metric_page& page, const state_view& s, bool has_quorum,
                           const std::string& only_project);

}  // namespace muster::http
