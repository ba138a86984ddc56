#include "actors/replicas/sync_schedule.hpp"

#include <algorithm>

namespace muster::replicas {

namespace {

/// A sync that runs longer than this is assumed to be waiting for the network, and stops counting
/// against the limits for short syncs.
constexpr std::chrono::seconds short_sync_max{5};
constexpr std::size_t short_syncs_max = 6;
constexpr std::size_t short_syncs_per_member_max = 4;
constexpr std::size_t first_syncs_per_member_max = 4;
constexpr std::size_t syncs_per_member_max = 8;
constexpr std::size_t syncs_max = 32;

}  // namespace

std::chrono::milliseconds sync_delay(std::chrono::milliseconds interval, bool is_usable,
                                     unsigned failures) {
  using std::chrono::milliseconds;
  using namespace std::chrono_literals;
  constexpr unsigned quick_retries = 3;
  if (!is_usable) return std::min<milliseconds>(interval, failures < quick_retries ? 2s : 30s);
  if (failures == 0) return interval;
  return std::min<milliseconds>(interval, failures < quick_retries ? 30s : 300s);
}

sync_schedule::time_point sync_schedule::due_at(const sync_stream& stream) const {
  const auto last = last_.find({stream.instance.id, stream.to});
  if (last == last_.end()) return time_point::min();
  return last->second.trigger == stream.trigger ? last->second.at + stream.interval
                                                : last->second.at;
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
std::vector<sync_stream> sync_schedule::start_due(std::vector<sync_stream> all, time_point now) {
  std::stable_sort(all.begin(), all.end(),
                   [this](const auto& a, const auto& b) { return due_at(a) < due_at(b); });
  std::map<stream_id, started> known;
  std::vector<sync_stream> starting;
  for (auto& stream : all) {
    const stream_id id{stream.instance.id, stream.to};
    if (due_at(stream) <= now && !running_.contains(id) && has_slot(stream, now)) {
      known[id] = running_[id] = {now, stream.trigger, stream.is_first};
      starting.push_back(std::move(stream));
    } else {
      known.insert(last_.extract(id));
    }
  }
  last_ = std::move(known);
  return starting;
}

}  // namespace muster::replicas
