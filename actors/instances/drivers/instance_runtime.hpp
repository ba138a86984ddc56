#pragma once
#include "actors/host/process/process.hpp"
#include "schemas/box/container.hpp"

namespace muster::instances {

struct exec_spec {
  std::vector<std::string> command;
  string_map environment;
  std::string cwd;
  unsigned uid = 0;
  unsigned gid = 0;
  bool with_terminal = false;
  bool is_console = false;  ///< attach to the console instead of running a command
  /// The command is a health check, whose child processes are killed when it ends.
  bool is_probe = false;
};

/// Runs the instances of one type on this member. Instances outlive this process, and a later
/// process finds them again. Calls block; only one may run at a time for each instance.
/// Thread-safe.
class instance_runtime {
public:
  instance_runtime() = default;
  instance_runtime(const instance_runtime&) = delete;
  instance_runtime& operator=(const instance_runtime&) = delete;
  virtual ~instance_runtime() = default;

  /// Returns the name and version of the runtime, as reported to clients. The version is empty if
  /// the runtime is not installed.
  [[nodiscard]] virtual std::pair<std::string, std::string> program() const = 0;

  /// Starts the instance.
  /// @errors errc::refused: "its files are not on this member"
  virtual status start(const container& c) = 0;
  /// Stops the instance.
  /// @param timeout_s time allowed for a clean shutdown
  /// @errors errc::refused if the instance has not stopped by then
  virtual status stop(const container& c, bool force, int timeout_s) = 0;
  virtual status freeze(const container& c, bool on) = 0;
  /// Applies the resource limits to a running instance. May run concurrently with other calls.
  /// @errors errc::refused: the kernel rejects a limit
  virtual status limit(const container& c) = 0;
  /// Applies the devices of `c` to the running instance.
  /// @errors errc::refused names the devices that wait for the next start
  virtual status apply_devices(const container& c) = 0;
  /// Returns true if the running instance already has the devices of `c`, or if it is not running.
  [[nodiscard]] virtual bool has_devices(const container& c) const = 0;
  /// Cleans up after an instance that stopped by itself: removes its mounts and cgroups, and ends
  /// an init process that has lost its monitor.
  virtual status clean_up(const container& c) = 0;
  /// Starts a helper process that runs the command in the instance, and returns the helper's pid.
  /// The helper exits with the command's exit code.
  virtual result<pid_t> exec(const container& c, const exec_spec& what,
                             const host::child_io& io) const = 0;
  /// Opens an SFTP connection to the instance's files, whether or not the instance is running, with
  /// the rights of the instance's root user. The connection ends when the container is started,
  /// stopped or removed.
  /// @errors errc::refused: "its files are not on this member"
  /// @errors errc::busy: the files are being moved to another member
  virtual result<int> files(const container& c) = 0;
};

}  // namespace muster::instances
