#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "storage/threads/shared_map.hpp"

#include <atomic>
#include <map>
#include <memory>

namespace muster::instances {

/// Containers of this member as they are, by their files and processes. They are looked at every
/// second: what has not changed since is not read again. Thread-safe.
class container_watch final : public instance_processes {
public:
  explicit container_watch(std::string data_dir) : data_dir_(std::move(data_dir)) {}

  [[nodiscard]] std::map<object_id, std::string> list_with_pools() override;
  [[nodiscard]] std::map<object_id, found> observe(const std::set<object_id>& ids) override;
  [[nodiscard]] std::optional<usage> use_of(object_id id) override;
  [[nodiscard]] pid_t pid_of(object_id id) override;
  [[nodiscard]] pid_t last_pid_of(object_id id) const override;
  [[nodiscard]] bool has_processes(object_id id) const override;
  [[nodiscard]] std::optional<std::string> stalled_pool_of(object_id id) const override;
  void kill(object_id id) override;
  [[nodiscard]] status kill_and_wait(object_id id) override;
  void rebalance_cpus(const std::map<object_id, string_map>& configs) override;
  [[nodiscard]] std::string lxcfs_generation() const override;
  void forget(object_id id) override;

private:
  struct running;
  struct known;
  /// Returns whether the instance's cgroup has processes that its unreadable files would name.
  [[nodiscard]] bool has_unknown_processes(object_id id) const;
  std::optional<process_mark> init_of(object_id id);
  std::shared_ptr<const known> look(object_id id);
  [[nodiscard]] std::shared_ptr<known> read(object_id id, const std::string& directory) const;

  const std::string data_dir_;
  std::atomic<std::uint64_t> changes_ = 0;  ///< that this process has made
  storage::shared_map<object_id, std::shared_ptr<const known>> known_;
  /// The instance that each running observation is reading, and since when.
  storage::shared_map<const void*, std::pair<object_id, std::chrono::steady_clock::time_point>>
      reading_;
};

}  // namespace muster::instances
