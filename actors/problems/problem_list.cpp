#include "actors/problems/problem_list.hpp"

#include "actors/problems/member_steps.hpp"
#include "actors/state/spreads/warnings.hpp"

#include <algorithm>

namespace muster::problems {

namespace {

/// Returns the open warnings. A member that is down is taken from its own record instead, because
/// neither an acknowledgement nor a deletion of the warning ends that problem.
std::vector<warning> open_warnings(const state_view& s) {
  auto all = s.all<warning>();
  std::erase_if(all, [](const warning& w) {
    return w.status == warning_status::resolved || subject_of(w).of == kind::member_down;
  });
  return all;
}

/// Copies of images are missing in every outage, and would only hide the member that is down.
void discount_missing_copies(std::vector<problem>& all) {
  if (std::ranges::none_of(all, [](const problem& p) { return p.is.of == kind::member_down; }))
    return;
  for (auto& p : all)
    if (p.is.of == kind::image_copies_missing) p.degrades = false;
}

/// A possible loss of data comes before other problems of its severity.
int urgency_of(const problem& p) {
  if (!p.degrades) return 0;
  if (p.is_surveyed && p.is.location && !p.is.about.id) return 8;
  if (p.is.of == kind::member_down || (p.is_surveyed && p.is.about.where == table::storage_pool))
    return 8;
  if (p.is_surveyed) return 1;
  return 2 + 2 * static_cast<int>(p.weight) + (p.is.of == kind::failed_over ? 1 : 0);
}

}  // namespace

problem stored_outage(const state_view& s, const member& down) {
  for (const auto& w : s.referring<warning>(by_subject({})))
    if (w.location == down.id() && w.status != warning_status::resolved &&
        explains_outage(subject_of(w).of)) {
      const auto why = problem_of(s, w);
      return member_down_problem(s, down, &why, true);
    }
  return member_down_problem(s, down, nullptr, true);
}

std::vector<problem> stored_problems(const state_view& s) {
  std::vector<problem> all;
  for (const auto& m : s.all<member>())
    if (is_recorded_down(s, m)) all.push_back(stored_outage(s, m));
  for (const auto& w : open_warnings(s)) all.push_back(problem_of(s, w));
  discount_missing_copies(all);
  return all;
}

std::vector<problem> current_problems(const state_view& s, const seen_cluster& seen) {
  auto all = surveyed_problems(s, seen);
  std::map<subject, std::size_t> surveyed;
  for (std::size_t n = 0; n < all.size(); ++n) surveyed[all[n].is] = n;
  for (const auto& w : open_warnings(s)) {
    const auto is = subject_of(w);
    if (const auto same = surveyed.find(is); same != surveyed.end())
      attach_warning(all[same->second], w);
    else if (row_of(is.of).origin != source::surveyed || !would_be_seen(s, seen, is))
      all.push_back(problem_of(s, w));
  }
  discount_missing_copies(all);
  std::ranges::stable_sort(all, std::greater{}, urgency_of);
  return all;
}

std::vector<problem> repairs_since(const state_view& s, std::uint64_t since_ms) {
  std::vector<problem> all;
  for (const auto& w : s.all<warning>())
    if (w.status == warning_status::resolved && w.last_seen_ms > since_ms &&
        kind_of_warning(w.type).origin == source::repair)
      all.push_back(problem_of(s, w));
  return all;
}

}  // namespace muster::problems
