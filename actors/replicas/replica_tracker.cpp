#include "actors/replicas/replica_tracker.hpp"

#include <algorithm>

namespace muster::replicas {

namespace {

template <class Value>
std::shared_ptr<Value> share_or_create(std::weak_ptr<Value>& known) {
  auto found = known.lock();
  if (!found) known = found = std::make_shared<Value>();
  return found;
}

}  // namespace

bool replica_tracker::instance_entry::is_empty() const {
  return progress.empty() && obstacle.empty() && !held && move.expired() && store.expired() &&
         std::ranges::all_of(waiting_moves, [](const auto& one) { return one.second.expired(); });
}

const replica_tracker::instance_entry& replica_tracker::entry_of(object_id id) const {
  static const instance_entry none;
  const auto at = instances_.find(id);
  return at == instances_.end() ? none : at->second;
}

replica_tracker::progress_by_member replica_tracker::find(object_id of) const {
  const std::lock_guard guard(mutex_);
  return entry_of(of).progress;
}

void replica_tracker::put(object_id of, progress_by_member now) {
  const std::lock_guard guard(mutex_);
  instances_[of].progress = std::move(now);
  changed_.insert(of);
}

void replica_tracker::update(object_id of, member_id on,
                             const std::function<void(replica_progress&)>& change) {
  const std::lock_guard guard(mutex_);
  change(instances_[of].progress[on]);
  changed_.insert(of);
}

std::shared_ptr<idle_sync> replica_tracker::idle_sync_of(object_id of, member_id on) const {
  const std::lock_guard guard(mutex_);
  const auto& all = entry_of(of).progress;
  return all.contains(on) ? all.at(on).idle : nullptr;
}

void replica_tracker::record_unchanged(object_id of, member_id on,
                                       const std::shared_ptr<idle_sync>& last,
                                       clock::time_point as_of) {
  const std::lock_guard guard(mutex_);
  auto& all = instances_[of].progress;
  if (const auto at = all.find(on); at != all.end() && at->second.idle == last)
    at->second.as_of = std::max(at->second.as_of.value_or(as_of), as_of);
}

std::set<object_id> replica_tracker::take_changed() {
  const std::lock_guard guard(mutex_);
  return std::exchange(changed_, {});
}

void replica_tracker::erase(object_id of, member_id on) {
  const std::lock_guard guard(mutex_);
  instances_[of].progress.erase(on);
}

std::shared_ptr<void> replica_tracker::announce_move(object_id of, member_id to) {
  const std::lock_guard guard(mutex_);
  return share_or_create(instances_[of].waiting_moves[to]);
}

bool replica_tracker::has_waiting_move(object_id of, member_id to) const {
  const std::lock_guard guard(mutex_);
  const auto& all = entry_of(of).waiting_moves;
  return all.contains(to) && !all.at(to).expired();
}

std::shared_ptr<shared_store> replica_tracker::store_of(object_id of) {
  const std::lock_guard guard(mutex_);
  return share_or_create(instances_[of].store);
}

std::shared_ptr<void> replica_tracker::begin_move(object_id of) {
  const std::lock_guard guard(mutex_);
  std::erase_if(instances_, [](const auto& one) { return one.second.is_empty(); });
  auto& token = instances_[of].move;
  return token.expired() ? share_or_create(token) : nullptr;
}

bool replica_tracker::record_failure(object_id of, const std::string& why) {
  const std::lock_guard guard(mutex_);
  if (entry_of(of).obstacle == why) return false;
  instances_[of].obstacle = why;
  changed_.insert(of);
  return true;
}

std::string replica_tracker::sync_obstacle(object_id of) const {
  const std::lock_guard guard(mutex_);
  return entry_of(of).obstacle;
}

void replica_tracker::forget(object_id of) {
  const std::lock_guard guard(mutex_);
  auto& entry = instances_[of];
  entry.progress.clear();
  entry.obstacle.clear();
  entry.held.reset();
  if (entry.is_empty()) instances_.erase(of);
  changed_.insert(of);
}

void replica_tracker::confirm(object_id held, confirmation newest) {
  const std::lock_guard guard(mutex_);
  instances_[held].held = std::move(newest);
}

std::optional<confirmation> replica_tracker::confirmed(object_id held,
                                                       const instances::sync_number& sync) const {
  const std::lock_guard guard(mutex_);
  const auto& last = entry_of(held).held;
  return last && last->sync == sync ? last : std::nullopt;
}

pool_flush replica_tracker::flush_pool(const std::string& pool, clock::time_point not_before,
                                       const std::function<pool_flush()>& flush) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::pool_flush, pool,
                                             storage::program_lock_timeout);
  if (!one_at_a_time) return {clock::now()};
  std::unique_lock guard(mutex_);
  if (const auto& last = pools_[pool].last_flush; last && last->as_of >= not_before) return *last;
  guard.unlock();
  const auto done = flush();
  guard.lock();
  return *(pools_[pool].last_flush = done);
}

bool replica_tracker::may_drop_qgroups(const std::string& pool) {
  const std::lock_guard guard(mutex_);
  auto& last = pools_[pool].qgroups_dropped_at;
  if (last && clock::now() - *last < std::chrono::minutes(5)) return false;
  last = clock::now();
  return true;
}

}  // namespace muster::replicas
