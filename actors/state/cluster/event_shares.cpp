#include "actors/state/cluster/event_shares.hpp"

#include "actors/state/cluster/kept_events.hpp"
#include "actors/state/log_rules.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

project_id project_of_share(const event_share& share) { return {share.head.id.value}; }

/// Decides whether to drop the oldest event of a project, based on the part of the event history
/// that the project is entitled to (its share).
class share_rule {
public:
  share_rule(const state_view& s, std::size_t shares, std::uint64_t now_ms)
      : retention_(event_retention_in(s)),
        share_bytes_(retention_.bytes / 2 / std::max<std::size_t>(shares, 1)),
        now_ms_(now_ms) {}

  [[nodiscard]] bool drops(const event_share& share, const event_summary& oldest) const {
    return share.bytes > share_bytes_ || retention_.has_expired(oldest, now_ms_);
  }
  /// Returns whether any of the project's reserved events, those kept beyond the common history,
  /// may have to be dropped. If not, the events need not be read.
  [[nodiscard]] bool may_drop_reserved(const event_share& share) const {
    return share.reserved_bytes != 0 && (share.bytes > share_bytes_ || retention_.age_ms);
  }

private:
  event_retention retention_;
  std::uint64_t share_bytes_;
  std::uint64_t now_ms_;
};

void release_event(event_share& share, const event_summary& dropped) {
  share.bytes -= dropped.bytes;
  share.complete_after = std::max(share.complete_after, dropped.number);
}

/// Drops the reserved events of one share that `rule` selects, oldest first, and subtracts their
/// number from `budget`.
void trim_reserve(transaction& tx, const share_rule& rule, event_share& share,
                  std::uint64_t& budget) {
  if (!rule.may_drop_reserved(share)) return;
  std::vector<row_key> dropped;
  tx.each(table::event, project_of_share(share), [&](const object& row) {
    const auto e = summary_of(std::get<event>(row));
    if (budget == 0 || !rule.drops(share, e)) return false;
    --budget;
    release_event(share, e);
    share.reserved_bytes -= e.bytes;
    dropped.push_back(key_of(row));
    return true;
  });
  for (const auto& key : dropped) tx.erase(key);
}

}  // namespace

project_id event_share_of(const state_view& s, const std::string& project_name) {
  auto id = project_name.empty() ? std::nullopt : s.find(table::project, {}, project_name);
  if (!id) id = s.find(table::project, {}, default_project);
  return {id.value_or(object_id{}).value};
}

void charge_event(transaction& tx, event& e) {
  if (!e.share || !tx.shared_row<project>({}, {e.share.value}))
    e.share = event_share_of(tx, e.project);
  if (!e.share) return;
  auto share = tx.row<event_share>({}, {e.share.value});
  if (!share) {
    share.emplace();
    share->head.id = {e.share.value};
    share->complete_after = e.number - 1;
  }
  share->bytes += bytes_of(e);
  tx.put(*share);
}

void retire_events(transaction& tx, std::uint64_t from, std::uint64_t to) {
  const auto before = tx.all<event_share>();
  const share_rule rule(tx, before.size(), tx.stamp_ms());
  std::map<project_id, event_share> shares;
  auto budget = log_rules::events_dropped_max;
  for (const auto& share : before)
    trim_reserve(tx, rule, shares[project_of_share(share)] = share, budget);
  for (auto number = from; number < to; ++number) {
    const row_key key{table::event, {}, {number}};
    const auto e = tx.summarize_event(key.id);
    const auto found = e ? shares.find(e->share) : shares.end();
    if (found == shares.end()) {
      tx.erase(key);
    } else if (rule.drops(found->second, *e)) {
      release_event(found->second, *e);
      tx.erase(key);
    } else {
      found->second.reserved_bytes += e->bytes;
      auto reserved = *tx.shared_row<event>({}, key.id);
      reserved.head.project = e->share;
      tx.move(key, std::move(reserved));
    }
  }
  for (const auto& share : before)
    if (const auto& now = shares.at(project_of_share(share)); now != share) tx.put(now);
}

void erase_event_share(transaction& tx, project_id of) {
  if (!tx.row<event_share>({}, {of.value})) return;
  for (const auto& e : tx.all<event>(of)) tx.erase(key_of(e));
  tx.erase({table::event_share, {}, {of.value}});
}

bool has_surplus_events(const state_view& s, std::uint64_t now_ms) {
  const auto shares = s.all<event_share>();
  const share_rule rule(s, shares.size(), now_ms);
  return std::any_of(shares.begin(), shares.end(), [&](const event_share& share) {
    if (!rule.may_drop_reserved(share)) return false;
    const auto oldest = reserved_events(s, project_of_share(share), 0, 1);
    return !oldest.empty() && rule.drops(share, summary_of(oldest.front()));
  });
}

std::vector<event> reserved_events(const state_view& s, project_id of, std::uint64_t after,
                                   std::size_t most) {
  std::vector<event> found;
  s.each(table::event, of, [&](const object& row) {
    if (const auto& e = std::get<event>(row); e.number > after) found.push_back(e);
    return found.size() < most;
  });
  return found;
}

std::uint64_t oldest_event(const state_view& s) {
  auto oldest = kept_in(s).first;
  for (const auto& share : s.all<event_share>())
    for (const auto& e : reserved_events(s, project_of_share(share), 0, 1))
      oldest = std::min(oldest, e.number);
  return oldest;
}

}  // namespace muster::state
