#pragma once
#include <cstdint>
#include <linux/seccomp.h>
#include <optional>
#include <string>
#include <sys/types.h>

/// Inspects the process whose system call was intercepted.
namespace muster::instances {

struct intercepted_call {
  seccomp_notif what;
  pid_t init;
  int process;             ///< the caller's directory in /proc
  int memory;              ///< the caller's /proc/PID/mem
  int listener;            ///< of the seccomp filter
  std::int64_t* returned;  ///< the call's return value on success, in memory that forks share

  /// Returns a path for `process`.
  [[nodiscard]] std::string directory() const;
  /// A capability in a nested user namespace does not count, because any user can get that.
  [[nodiscard]] bool has(int capability) const;
  [[nodiscard]] bool is_in_privileged_container() const;
  [[nodiscard]] std::string text_at(std::uint64_t address) const;
  /// Moves this process into the caller's cgroups, so that the container's limits apply.
  [[nodiscard]] bool join_cgroups() const;
};

/// The outcome for a call that muster does not perform. The kernel then handles it with the
/// caller's own rights.
constexpr int left_to_kernel = 255;

/// Returns the last number of a line in the status file of a process.
std::optional<std::uint64_t> status_number(const std::string& process, const std::string& field,
                                           int base = 10);
bool shares_namespace(const std::string& process, const std::string& other,
                      const std::string& type);
bool set_effective_capabilities(std::uint64_t wanted);

}  // namespace muster::instances
