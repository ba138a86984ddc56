#pragma once
#include <algorithm>
#include <chrono>
#include <mutex>
#include <string>
#include <vector>

namespace muster::storage {

/// Keeps idle connections for reuse, by the name of their destination. Thread-safe.
/// @tparam Pointer the smart pointer that owns a connection
template <class Pointer>
class idle_pool {
public:
  using clock = std::chrono::steady_clock;
  struct bounds {
    clock::duration idle_time_max;
    std::size_t for_each_max;  ///< for one destination
    std::size_t total_max;
  };

  explicit idle_pool(bounds within) : within_(within) {}

  /// Removes and returns the most recently used connection to `to` for which `is_usable` is true,
  /// or null. Closes the unusable connections that it finds.
  Pointer take(const std::string& to, const auto& is_usable) {
    const std::lock_guard guard(lock_);
    erase_expired();
    for (auto n = all_.size(); n-- > 0;) {
      if (all_[n].to != to) continue;
      auto connection = std::move(all_[n].connection);
      all_.erase(all_.begin() + static_cast<std::ptrdiff_t>(n));
      if (is_usable(*connection)) return connection;
    }
    return nullptr;
  }
  /// Stores a connection, unless its destination is at its limit. A full pool closes its oldest
  /// connection.
  void keep(const std::string& to, Pointer connection) {
    const std::lock_guard guard(lock_);
    erase_expired();
    if (static_cast<std::size_t>(std::ranges::count(all_, to, &idle::to)) >= within_.for_each_max)
      return;
    if (all_.size() >= within_.total_max) all_.erase(all_.begin());
    all_.push_back({to, clock::now(), std::move(connection)});
  }
  void drop_expired() {
    const std::lock_guard guard(lock_);
    erase_expired();
  }

private:
  struct idle {
    std::string to;
    clock::time_point since;
    Pointer connection;
  };
  void erase_expired() {
    const auto oldest = clock::now() - within_.idle_time_max;
    std::erase_if(all_, [&](const idle& one) { return one.since <= oldest; });
  }

  const bounds within_;
  std::mutex lock_;
  std::vector<idle> all_;  ///< the least recently used first
};

}  // namespace muster::storage
