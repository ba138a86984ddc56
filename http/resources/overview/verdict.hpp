#pragma once
#include "actors/problems/survey.hpp"

/// Sums up the problems and the voters of a cluster. Does no I/O.
namespace muster::http {

struct verdict {
  std::string state;  ///< well, degraded or no quorum
  /// One sentence for each problem that makes the cluster degraded; shortened for many problems.
  std::vector<std::string> reasons;
  std::uint64_t voters = 0;
  std::uint64_t needed = 0;  ///< voters that must reach each other
  std::uint64_t reachable = 0;
  std::uint64_t may_fail = 0;  ///< voters, before writes end
};
verdict judge(const problems::seen_cluster& seen, const std::vector<problems::problem>& all);

}  // namespace muster::http
