#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "schemas/box/container.hpp"
#include "storage/identity.hpp"
#include "storage/threads/shared_map.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace muster::instances {

/// Caches the containers' network interfaces for instance lists. Querying the kernel is most of the
/// cost of an instance's state, and the result changes only if a process of the container runs, a
/// packet passes, or its devices change. Thread-safe.
class interface_cache {
public:
  /// Returns the container's interfaces as JSON, from the cache if nothing has changed.
  /// @param look queries the kernel and returns the current JSON; called on a cache miss
  std::string of(object_id id, const usage& use, std::vector<nic> nics,
                 const std::function<std::string()>& look) {
    const auto counted = storage::read_file("/proc/" + std::to_string(use.pid) + "/net/dev");
    if (!counted) return look();
    change_signature now{use.pid, use.started_ms, use.cpu_ns, *counted, std::move(nics)};
    if (auto known = all_.find(id); known && known->first == now) return std::move(known->second);
    auto json = look();
    all_.put(id, {std::move(now), json});
    return json;
  }

private:
  /// An entry is used for this long, because addresses can also expire without any activity.
  static constexpr std::chrono::minutes kept_for{1};

  struct change_signature {
    pid_t init = 0;
    std::uint64_t started_ms = 0;
    std::uint64_t cpu_ns = 0;
    std::string packets;
    std::vector<nic> nics;
    bool operator==(const change_signature&) const = default;
  };
  storage::shared_map<object_id, std::pair<change_signature, std::string>> all_{kept_for};
};

}  // namespace muster::instances
