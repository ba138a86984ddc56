#include "actors/events/listener_core.hpp"

#include "actors/state/cluster/event_shares.hpp"
#include "actors/state/cluster/kept_events.hpp"

#include <algorithm>

namespace muster::events {

namespace {
constexpr std::uint64_t mark_every = 128;  ///< it must not fall out meanwhile

/// Returns the shares of the event history that hold the events for a listener.
std::set<project_id> subscribed_shares(const state_view& s, const listener_wish& wish) {
  std::set<project_id> shares;
  if (!wish.seen) shares.insert(state::event_share_of(s, ""));
  if (!wish.all_projects)
    shares.insert(state::event_share_of(s, wish.project));
  else if (wish.seen)
    for (const auto& name : *wish.seen) shares.insert(state::event_share_of(s, name));
  else
    for (const auto& share : s.all<event_share>()) shares.insert({share.head.id.value});
  return shares;
}

}  // namespace

bool listener::hears(const event_head& e) const {
  if (!wish_.kinds.contains(e.what)) return false;
  if (wish_.is_permitted && !wish_.is_permitted(e)) return false;
  if (!wish_.all_projects && !e.project.empty() && e.project != wish_.project) return false;
  return !wish_.seen ||
         std::find(wish_.seen->begin(), wish_.seen->end(), e.project) != wish_.seen->end();
}

delivery listener::take(const event_head& e) {
  if (e.what != kind::lifecycle || e.number == 0)
    return hears(e) ? delivery::event : delivery::nothing;
  if (e.number <= at_) return delivery::nothing;
  at_ = e.number;
  const bool is_told = hears(e);
  unmarked_ = is_told ? 0 : unmarked_ + 1;
  if (is_told) return delivery::event;
  if (!wish_.resumes || unmarked_ < mark_every) return delivery::nothing;
  unmarked_ = 0;
  return delivery::mark;
}

bool can_resume(const state_view& s, const listener_wish& wish, std::uint64_t after) {
  if (wish.accepts_gaps || after + 1 >= state::kept_in(s).first) return true;
  if (wish.all_projects && !wish.seen) return false;  // includes events of deleted projects
  const auto shares = subscribed_shares(s, wish);
  return std::all_of(shares.begin(), shares.end(), [&](project_id id) {
    const auto share = s.row<event_share>({}, {id.value});
    return share && share->complete_after <= after;
  });
}

std::optional<std::vector<event>> events_after(const state_view& s, std::uint64_t after,
                                               std::size_t most, const listener_wish& wish) {
  if (!can_resume(s, wish, after)) return std::nullopt;
  const auto kept = state::kept_in(s);
  std::vector<event> all;
  if (after + 1 < kept.first) {
    for (const auto id : subscribed_shares(s, wish))
      for (auto& e : state::reserved_events(s, id, after, most)) all.push_back(std::move(e));
    std::sort(all.begin(), all.end(),
              [](const event& a, const event& b) { return a.number < b.number; });
    all.resize(std::min(all.size(), most));
  }
  for (auto n = std::max(after + 1, kept.first); n <= kept.last && all.size() < most; ++n)
    if (auto e = state::find_event(s, n)) all.push_back(*std::move(e));
  return all;
}

}  // namespace muster::events
