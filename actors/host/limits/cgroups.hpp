#pragma once
#include "actors/host/limits/limits_core.hpp"
#include "schemas/box/container.hpp"

#include <filesystem>
#include <initializer_list>
#include <map>
#include <set>
#include <utility>

/// Manages the cgroups of containers. Several members can run on one host, so each member has its
/// own cgroup subtree, named after its data directory.
namespace muster::instances {

/// Returns the root cgroup and the cgroups of PID 1, below which liblxc may create the cgroups of
/// containers. `groups_of_init` is the content of /proc/1/cgroup. Each path is relative, such as
/// "a/b", or "" for the root cgroup.
std::set<std::string> cgroup_bases(const std::string& groups_of_init);
/// Returns a container's cgroup path, relative to the root of each hierarchy.
std::string cgroup_tree(const std::string& data_dir, object_id id);
/// The cgroups of one container, looked up once.
class container_cgroups {
public:
  container_cgroups(const std::string& data_dir, object_id id);
  /// Reads a file from the first hierarchy that has it. Returns an empty string if none does.
  [[nodiscard]] std::string text(const std::string& file) const;
  /// Reads a number from the first of `files` that exists. cgroup v1 and v2 use different names.
  [[nodiscard]] std::uint64_t number(std::initializer_list<const char*> files) const;
  [[nodiscard]] bool exists() const { return !places_.empty(); }
  [[nodiscard]] bool is_frozen() const;
  /// Returns the processes of the instance, without its monitor.
  [[nodiscard]] std::set<pid_t> processes() const;

private:
  std::vector<std::filesystem::path> places_;
};
/// Applies limits to a running container, and skips those that the kernel does not support.
/// @errors errc::refused names the limits that the kernel rejects now, e.g. less memory than is in
/// use
status apply_cgroup_limits(const std::string& data_dir, object_id id,
                           const std::vector<group_limit>& limits);
/// Removes the cgroups of a stopped container, including those created inside it.
void remove_cgroups(const std::string& data_dir, object_id id);
/// Removes the cgroup above the containers of a data directory, if it is empty.
void remove_parent_cgroup(const std::string& data_dir);
/// Returns the CPU time in a `cpu.stat` of cgroup v2, or 0 if it has no `usage_usec`, as in v1.
std::uint64_t cpu_ns_in(const std::string& cpu_stat);
/// Returns the host's total memory, to which percentage limits refer.
std::uint64_t memory_total_bytes();
/// Returns all cgroup limits of a container on this host.
std::vector<group_limit> all_limits(const container& c);
/// Reassigns CPUs to the running containers whose CPUs muster chooses. Called after containers have
/// started or stopped.
/// @param all the configuration of each container
void spread_over_cpus(const std::string& data_dir, const std::map<object_id, string_map>& all);
/// Unfreezes a container. Frozen processes do not exit even when they are killed.
void thaw(const std::string& data_dir, object_id id);
/// Keeps all processes of a container frozen while the object exists.
class freeze_guard {
public:
  /// Freezes the container.
  /// @errors errc::timed_out: some processes did not freeze in time, and all were resumed
  static result<freeze_guard> begin(const std::string& data_dir, object_id id);
  freeze_guard(freeze_guard&& other) noexcept
      : data_dir_(std::exchange(other.data_dir_, {})), id_(other.id_) {}
  freeze_guard& operator=(freeze_guard&&) = delete;
  // NOLINTNEXTLINE(bugprone-exception-escape): the streams in `thaw` have exceptions turned off
  ~freeze_guard() {
    if (!data_dir_.empty()) thaw(data_dir_, id_);
  }

private:
  freeze_guard(std::string data_dir, object_id id) : data_dir_(std::move(data_dir)), id_(id) {}
  std::string data_dir_;
  object_id id_;
};

}  // namespace muster::instances
