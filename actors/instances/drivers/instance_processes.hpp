#pragma once
#include "actors/instances/instances_core.hpp"

#include <optional>
#include <sys/types.h>

namespace muster::instances {

/// The current resource usage of a running instance.
struct usage {
  pid_t pid = 0;
  std::uint64_t started_ms = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_peak_bytes = 0;
  std::uint64_t cpu_ns = 0;
  std::uint64_t processes = 0;
  std::uint64_t swap_bytes = 0;
};

/// Observes and kills the processes of this member's instances, of either type. Calls may run
/// concurrently with any operation. Thread-safe.
class instance_processes {
public:
  instance_processes() = default;
  instance_processes(const instance_processes&) = delete;
  instance_processes& operator=(const instance_processes&) = delete;
  virtual ~instance_processes() = default;

  /// Returns the pool of each instance that has files on this member. Reads no pool, so it does not
  /// wait for storage that hangs.
  [[nodiscard]] virtual std::map<object_id, std::string> list_with_pools() = 0;
  /// Leaves out the instances whose files are missing or incomplete.
  [[nodiscard]] virtual std::map<object_id, found> observe(const std::set<object_id>& ids) = 0;
  [[nodiscard]] virtual std::optional<usage> use_of(object_id id) = 0;
  [[nodiscard]] virtual pid_t pid_of(object_id id) = 0;
  /// Returns the init process that was last seen, if that process still runs, and otherwise 0.
  /// Reads no pool.
  [[nodiscard]] virtual pid_t last_pid_of(object_id id) const = 0;
  /// Returns whether the instance's cgroup has processes. Reads no pool.
  [[nodiscard]] virtual bool has_processes(object_id id) const = 0;
  /// Returns the instance's pool if an observation of that pool has been hanging for a while, so
  /// that any access to the instance's files would hang too. Reads no pool.
  [[nodiscard]] virtual std::optional<std::string> stalled_pool_of(object_id id) const = 0;
  /// Kills the instance's processes, even during another operation. Returns at once.
  virtual void kill(object_id id) = 0;
  /// Kills the instance's processes and waits until they have exited.
  /// @errors errc::refused
  [[nodiscard]] virtual status kill_and_wait(object_id id) = 0;
  /// Assigns the least used CPUs to running containers that are limited to a number of CPUs.
  virtual void rebalance_cpus(const std::map<object_id, string_map>& configs) = 0;
  /// Returns a value that changes when LXCFS restarts. After a restart, LXCFS has to be mounted in
  /// running instances again.
  [[nodiscard]] virtual std::string lxcfs_generation() const = 0;
  /// Discards what is cached about an instance, after a command has acted on the instance.
  virtual void forget(object_id id) = 0;
};

}  // namespace muster::instances
