#pragma once
#include "http/message/metric_page.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Of the cluster as this member knows it, of its log, and of the work of this process.
/// @param only_project if not empty, the series about instances are limited to this project
void write_cluster_metrics(metric_page& page, api& a, const state_view& s,
                           const std::string& only_project);

}  // namespace muster::http
