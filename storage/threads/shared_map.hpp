#pragma once
#include <chrono>
#include <map>
#include <mutex>
#include <optional>

namespace muster::storage {

/// A cache or registry that several threads use. Each call is atomic, and returns copies. Callbacks
/// run inside the call, so they must be quick and must not use the map.
template <class Key, class Value>
class shared_map {
public:
  using clock = std::chrono::steady_clock;

  shared_map() = default;
  /// Creates a map whose entries expire `lifetime` after they were inserted or replaced.
  explicit shared_map(clock::duration lifetime) : lifetime_(lifetime) {}

  [[nodiscard]] std::optional<Value> find(const Key& key) const {
    const std::lock_guard guard(lock_);
    const auto at = entries_.find(key);
    if (at == entries_.end() || has_expired(at->second)) return std::nullopt;
    return at->second.value;
  }
  /// Returns the value of `key`, or a default value if the map has none.
  [[nodiscard]] Value get(const Key& key) const { return find(key).value_or(Value{}); }
  [[nodiscard]] std::map<Key, Value> copy() const {
    std::map<Key, Value> all;
    for_each([&](const Key& key, const Value& value) { all.emplace(key, value); });
    return all;
  }
  void for_each(const auto& visit) const {
    const std::lock_guard guard(lock_);
    for (const auto& [key, one] : entries_)
      if (!has_expired(one)) visit(key, one.value);
  }

  void put(const Key& key, Value value) {
    const std::lock_guard guard(lock_);
    entries_.insert_or_assign(key, new_entry(std::move(value)));
  }
  /// Calls `change` with the value of `key`, which is created if necessary, and returns its result.
  /// Does not renew the entry's lifetime.
  auto update(const Key& key, const auto& change) {
    const std::lock_guard guard(lock_);
    auto at = entries_.find(key);
    if (at == entries_.end() || has_expired(at->second))
      at = entries_.insert_or_assign(key, new_entry({})).first;
    return change(at->second.value);
  }
  /// Removes the entry of `key`, and returns its value.
  std::optional<Value> erase(const Key& key) {
    const std::lock_guard guard(lock_);
    auto removed = entries_.extract(key);
    if (!removed || has_expired(removed.mapped())) return std::nullopt;
    return std::move(removed.mapped().value);
  }
  /// Removes the entries for which `is_obsolete(key, value)` is true. The callback may change
  /// values.
  void erase_if(const auto& is_obsolete) {
    const std::lock_guard guard(lock_);
    for (auto at = entries_.begin(); at != entries_.end();)
      at = is_obsolete(at->first, at->second.value) ? entries_.erase(at) : std::next(at);
  }

private:
  struct entry {
    Value value;
    clock::time_point since;
  };
  [[nodiscard]] bool has_expired(const entry& one) const {
    return lifetime_ && clock::now() - one.since >= *lifetime_;
  }
  /// Returns a new entry. Once in each lifetime, first frees the expired entries.
  entry new_entry(Value value) {
    if (!lifetime_) return {std::move(value), {}};
    const auto now = clock::now();
    if (now - swept_at_ >= *lifetime_) {
      std::erase_if(entries_, [this](const auto& one) { return has_expired(one.second); });
      swept_at_ = now;
    }
    return {std::move(value), now};
  }

  const std::optional<clock::duration> lifetime_{};
  mutable std::mutex lock_;
  std::map<Key, entry> entries_;
  clock::time_point swept_at_;
};

}  // namespace muster::storage
