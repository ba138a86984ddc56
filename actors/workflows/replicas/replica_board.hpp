#pragma once
#include "actors/instances/replicas/replicas_core.hpp"
#include "schemas/records.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace muster::workflows {

/// How the replica of an instance of this member stands with a holder.
struct replica_standing {
  /// It has all that the instance had written by then; none: it has nothing whole.
  std::optional<std::chrono::steady_clock::time_point> as_of{};
  instances::may_have parts{};
  std::string failed{};     ///< why the last round has not come there; empty: it has
  std::uint64_t bytes = 0;  ///< of the last round that went there
  std::chrono::milliseconds took{};
  bool is_moving = false;  ///< it is no holder: the instance is about to go there
  bool has_image = true;   ///< as in `described_replica`
  string_map volumes{};    ///< of the last complete sync, as in `described_replica`
};

/// What this member knows of replicas of its own instances, and of those that it holds for others.
/// Thread-safe.
class replica_board {
public:
  using clock = std::chrono::steady_clock;
  using of_holders = std::map<member_id, replica_standing>;

  [[nodiscard]] of_holders find(object_id of) const {
    const std::lock_guard guard(lock_);
    const auto at = own_.find(of);
    return at == own_.end() ? of_holders{} : at->second;
  }
  void put(object_id of, of_holders now) {
    const std::lock_guard guard(lock_);
    own_[of] = std::move(now);
  }
  void put(object_id of, member_id on, replica_standing now) {
    const std::lock_guard guard(lock_);
    own_[of][on] = std::move(now);
  }
  void erase(object_id of, member_id on) {
    const std::lock_guard guard(lock_);
    own_[of].erase(on);
  }
  /// Held by whoever makes a round of it: one at a time.
  std::shared_ptr<std::timed_mutex> turn_of(object_id of) {
    const std::lock_guard guard(lock_);
    auto& turn = turns_[of];
    if (!turn) turn = std::make_shared<std::timed_mutex>();
    return turn;
  }
  /// Held by whoever moves it while it runs. Null: somebody else does.
  std::shared_ptr<void> begin_move(object_id of) {
    const std::lock_guard guard(lock_);
    std::erase_if(moves_, [](const auto& one) { return one.second.expired(); });
    const auto mine = std::make_shared<object_id>(of);
    return moves_.emplace(of, mine).second ? mine : nullptr;
  }
  /// Why no holder gets anything of it; empty: they do. False: that was known.
  bool note_failure(object_id of, const std::string& why) {
    const std::lock_guard guard(lock_);
    return std::exchange(failed_[of], why) != why;
  }
  [[nodiscard]] std::string why_not(object_id of) const {
    const std::lock_guard guard(lock_);
    const auto at = failed_.find(of);
    return at == failed_.end() ? std::string{} : at->second;
  }
  void forget(object_id of) {
    const std::lock_guard guard(lock_);
    failed_.erase(of);
    own_.erase(of);
    held_.erase(of);
  }
  /// Its owner says that nothing had changed since this round at that time.
  void confirm(object_id held, std::uint64_t round, clock::time_point then) {
    const std::lock_guard guard(lock_);
    held_[held] = {round, then};
  }
  [[nodiscard]] std::optional<clock::time_point> confirmed(object_id held,
                                                           std::uint64_t round) const {
    const std::lock_guard guard(lock_);
    const auto at = held_.find(held);
    return at == held_.end() || at->second.first != round ? std::nullopt
                                                          : std::optional(at->second.second);
  }

  /// What was written in a pool shows once it is on the disk. Instances there share one look at it.
  /// @return when it was on the disk last
  clock::time_point settle_pool(const std::string& pool, const std::function<void()>& sync) {
    constexpr std::chrono::seconds shared_for{2};
    std::unique_lock guard(lock_);
    auto& [turn, at] = settled_[pool];
    guard.unlock();
    const std::lock_guard one_at_a_time(turn);
    if (at != clock::time_point{} && clock::now() - at < shared_for) return at;
    const auto begun = clock::now();
    sync();
    return at = begun;
  }

  /// Every few minutes.
  bool may_forget_counts(const std::string& pool) {
    constexpr std::chrono::minutes between{5};
    const std::lock_guard guard(lock_);
    auto& at = forgot_[pool];
    const bool is_due = at == clock::time_point{} || clock::now() - at > between;
    if (is_due) at = clock::now();
    return is_due;
  }

private:
  mutable std::mutex lock_;
  std::map<std::string, std::pair<std::mutex, clock::time_point>> settled_;
  std::map<std::string, clock::time_point> forgot_;
  std::map<object_id, std::weak_ptr<void>> moves_;
  std::map<object_id, of_holders> own_;
  std::map<object_id, std::string> failed_;
  std::map<object_id, std::shared_ptr<std::timed_mutex>> turns_;
  std::map<object_id, std::pair<std::uint64_t, clock::time_point>> held_;
};

}  // namespace muster::workflows
