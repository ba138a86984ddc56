#pragma once
#include "actors/host/net/programs.hpp"

namespace muster::host_net {

/// A program that detaches itself and outlives musterd, such as dnsmasq or keepalived. It is found
/// by its pid file, whose path must be part of its command line.
class daemon_program {
public:
  explicit daemon_program(std::string pid_file) : pid_file_(std::move(pid_file)) {}

  /// Returns the process id, or 0 if the program is not running.
  [[nodiscard]] pid_t pid() const;
  /// Returns whether the program runs with exactly this command line in this namespace.
  [[nodiscard]] bool runs_as(const netns& where, const arguments& command) const;
  /// Starts the program and waits until it has written its pid file.
  status start(const netns& where, const arguments& command) const;
  /// Sends SIGHUP to the program, so that it reloads its configuration.
  void reload() const;
  /// Stops the program and waits until it has exited, so its sockets are closed.
  status stop() const;

private:
  [[nodiscard]] status end_process() const;

  std::string pid_file_;
};

}  // namespace muster::host_net
