#include "http/resources/overview/verdict.hpp"

namespace muster::http {

verdict judge(const problems::seen_cluster& seen, const std::vector<problems::problem>& all) {
  constexpr std::size_t object_reasons_max = 20;
  verdict v;
  for (const auto& m : seen.members) {
    if (m.is_voter) ++v.voters;
    if (m.is_voter && m.is_reachable && !m.is_stalled) ++v.reachable;
  }
  v.needed = v.voters / 2 + 1;
  if (seen.has_quorum && v.reachable > v.needed) v.may_fail = v.reachable - v.needed;
  std::size_t about_objects = 0;
  for (const auto& p : all) {
    const bool is_unbounded = !p.is_surveyed || p.is.about.where == table::instance;
    if (p.degrades && (!is_unbounded || ++about_objects <= object_reasons_max))
      v.reasons.push_back(problems::summary_of(p));
  }
  if (about_objects > object_reasons_max)
    v.reasons.push_back("and " + std::to_string(about_objects - object_reasons_max) +
                        " more warnings: incus warning list");
  v.state = !seen.has_quorum ? "no quorum" : v.reasons.empty() ? "well" : "degraded";
  return v;
}

}  // namespace muster::http
