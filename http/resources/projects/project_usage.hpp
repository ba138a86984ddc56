#pragma once
#include "http/message/metric_page.hpp"
#include "schemas/state_view.hpp"

/// What projects use of their limits.
namespace muster::http {

struct project_allocation {
  std::string resource;
  std::int64_t limit = -1;  ///< -1 if there is none
  std::int64_t used = 0;
};
std::vector<project_allocation> project_allocations(const state_view& s, const project& p);
void write_project_metrics(metric_page& page, const state_view& s,
                           const std::vector<project>& projects);

}  // namespace muster::http
