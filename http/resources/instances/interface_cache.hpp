#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/instance_driver.hpp"
#include "storage/identity.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace muster::http {

/// Caches the containers' network interfaces for instance lists. Querying the kernel is most of the
/// cost of an instance's state, and the result changes only if a process of the container runs, a
/// packet passes, or its devices change. Thread-safe.
class interface_cache {
public:
  /// Returns the container's interfaces as JSON, from the cache if nothing has changed.
  /// @param look queries the kernel and returns the current JSON; called on a cache miss
  std::string of(object_id id, const instances::usage& use, std::vector<instances::nic> nics,
                 const std::function<std::string()>& look) {
    const auto counted = storage::read_file("/proc/" + std::to_string(use.pid) + "/net/dev");
    if (!counted) return look();
    change_signature now{use.pid, use.started_ms, use.cpu_ns, *counted, std::move(nics)};
    const auto time = std::chrono::steady_clock::now();
    {
      const std::lock_guard guard(lock_);
      if (time >= forgets_at_) {
        all_.clear();
        forgets_at_ = time + kept_for;
      }
      if (const auto at = all_.find(id); at != all_.end() && at->second.first == now)
        return at->second.second;
    }
    auto json = look();
    const std::lock_guard guard(lock_);
    all_[id] = {std::move(now), json};
    return json;
  }

private:
  /// The cache is cleared at this interval, because addresses can also expire without any activity.
  static constexpr std::chrono::minutes kept_for{1};

  struct change_signature {
    pid_t init = 0;
    std::uint64_t started_ms = 0;
    std::uint64_t cpu_ns = 0;
    std::string packets;
    std::vector<instances::nic> nics;
    bool operator==(const change_signature&) const = default;
  };
  std::mutex lock_;
  std::map<object_id, std::pair<change_signature, std::string>> all_;
  std::chrono::steady_clock::time_point forgets_at_;
};

}  // namespace muster::http
