#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <sys/types.h>

/// This directory is the only module that reads the kernel's network state (by netlink) or changes
/// it (by netlink, or by running programs without a shell). Every function blocks, and may be
/// called by any thread.
namespace muster::host_net {

/// A network namespace. The default value is the namespace of this process.
class netns {
public:
  netns() = default;
  /// Refers to the namespace at a path.
  /// @param file a bind mount of a namespace, or a file below /proc
  explicit netns(std::string file) : file_(std::move(file)) {}
  static netns of_process(pid_t process);

  [[nodiscard]] const std::string& file() const { return file_; }
  /// Returns the inode that identifies the namespace while it exists. Returns 0 if the file is
  /// missing or, after a reboot, is an ordinary file.
  [[nodiscard]] std::uint64_t inode() const;
  [[nodiscard]] bool exists() const { return inode() != 0; }
  /// Creates the namespace and bind-mounts it at `file()`, unless the namespace already exists.
  status create() const;
  /// Unmounts the namespace. The kernel destroys it when its last user has ended.
  void remove() const;
  /// Runs `work` with the calling thread in the namespace. Sockets and child processes that `work`
  /// creates stay in the namespace.
  status enter(const std::function<status()>& work) const;

private:
  std::string file_;
};

/// Writes `value` to a sysctl below /proc/sys/net, unless the sysctl already has that value.
/// @param name the relative path, such as "ipv4/ip_forward"
status set_sysctl(const netns& where, const std::string& name, const std::string& value);
/// Returns the value of a file below /proc/sys/net, without its line break.
result<std::string> sysctl(const netns& where, const std::string& name);
/// Returns false if the kernel was built or started without IPv6.
bool has_ipv6();

}  // namespace muster::host_net
