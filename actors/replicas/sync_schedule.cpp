#include "actors/replicas/sync_schedule.hpp"

#include <algorithm>

namespace muster::replicas {

namespace {

/// A sync that runs longer than this is assumed to be waiting for the network, and stops counting
/// against the limits for short syncs.
constexpr std::chrono::seconds short_sync_max{5};
/// Syncs that run together share the transaction commits of the file system. More of them would
/// make each sync slower, and so the replicas older.
constexpr std::size_t short_syncs_max = 14;
constexpr std::size_t short_syncs_per_member_max = 8;
constexpr std::size_t first_syncs_per_member_max = 4;
constexpr std::size_t syncs_per_member_max = 12;
constexpr std::size_t syncs_max = 32;

}  // namespace

std::chrono::milliseconds sync_delay(std::chrono::milliseconds interval, bool is_usable,
                                     unsigned failures) {
  using std::chrono::milliseconds;
  using namespace std::chrono_literals;
  constexpr unsigned quick_retries = 3;
  if (failures >= quick_retries) interval = std::max<milliseconds>(interval, 5s);
  if (!is_usable) return std::min<milliseconds>(interval, failures < quick_retries ? 2s : 30s);
  if (failures == 0) return interval;
  return std::min<milliseconds>(interval, failures < quick_retries ? 30s : 300s);
}

sync_schedule::next_step sync_schedule::next_step_of(const sync_stream& stream) const {
  const auto found = last_.find({stream.instance.id, stream.to});
  if (found == last_.end()) return {time_point::min()};
  const auto& last = found->second;
  if (last.trigger != stream.trigger) return {last.at};
  if (stream.idle_pool.empty()) return {last.at + stream.interval};
  return {last.checked_at - last.checked_at.time_since_epoch() % stream.interval + stream.interval,
          true};
}

void sync_schedule::forget_others(const std::vector<sync_stream>& all) {
  std::map<stream_id, started> known;
  for (const auto& stream : all) known.insert(last_.extract({stream.instance.id, stream.to}));
  last_ = std::move(known);
}

bool sync_schedule::has_slot(const sync_stream& stream, time_point now) const {
  std::size_t recent = 0;
  std::size_t recent_there = 0;
  std::size_t first_there = 0;
  std::size_t all_there = 0;
  for (const auto& [id, sync] : running_) {
    const bool is_recent = now - sync.at < short_sync_max;
    if (is_recent) ++recent;
    if (id.second != stream.to) continue;
    ++all_there;
    if (is_recent) ++recent_there;
    if (sync.is_first) ++first_there;
  }
  return running_.size() < syncs_max && recent < short_syncs_max &&
         recent_there < short_syncs_per_member_max && all_there < syncs_per_member_max &&
         (!stream.is_first || first_there < first_syncs_per_member_max);
}

/// Starts the due syncs as far as the concurrency limits allow, the longest overdue first.
std::vector<sync_stream> sync_schedule::start_due(const std::vector<sync_stream>& all,
                                                  time_point now) {
  std::vector<std::pair<time_point, const sync_stream*>> due;
  for (const auto& stream : all)
    if (const auto next = next_step_of(stream); !next.is_check && next.at <= now)
      due.emplace_back(next.at, &stream);
  std::sort(due.begin(), due.end());
  std::vector<sync_stream> starting;
  for (const auto& [at, stream] : due) {
    const stream_id id{stream->instance.id, stream->to};
    if (stream->is_postponed || running_.contains(id) || !has_slot(*stream, now)) continue;
    last_[id] = running_[id] = {now, stream->trigger, stream->is_first};
    starting.push_back(*stream);
  }
  if (last_.size() != all.size()) forget_others(all);
  return starting;
}

std::vector<std::vector<sync_stream>> sync_schedule::start_checks(
    const std::vector<sync_stream>& all, time_point now) {
  std::map<std::pair<member_id, std::string>, std::vector<sync_stream>> groups;
  for (const auto& stream : all) {
    const auto next = next_step_of(stream);
    if (!next.is_check || next.at > now || checking_.contains({stream.to, stream.idle_pool}))
      continue;
    last_.at({stream.instance.id, stream.to}).checked_at = now;
    groups[{stream.to, stream.idle_pool}].push_back(stream);
  }
  std::vector<std::vector<sync_stream>> starting;
  for (auto& [key, group] : groups) {
    checking_.insert(key);
    starting.push_back(std::move(group));
  }
  return starting;
}

sync_schedule::time_point sync_schedule::next_due(const std::vector<sync_stream>& all,
                                                  time_point now) const {
  auto first = time_point::max();
  for (const auto& stream : all)
    if (const auto at = next_step_of(stream).at; at > now) first = std::min(first, at);
  return first;
}

}  // namespace muster::replicas
