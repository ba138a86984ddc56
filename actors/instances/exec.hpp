#pragma once
#include "actors/instances/instance_driver.hpp"

namespace muster::instances {

/// A command running in a container, with musterd's ends of its streams. The destructor closes
/// them.
class exec_process {
public:
  exec_process() = default;
  exec_process(exec_process&& other) noexcept { *this = std::move(other); }
  exec_process& operator=(exec_process&& other) noexcept;
  ~exec_process() { close_all(); }

  pid_t helper = 0;
  int in = -1;  ///< write end of stdin; with a terminal the same as `out`
  int out = -1;
  int err = -1;     ///< -1 with a terminal
  int exited = -1;  ///< pidfd of the helper

  void close_stdin();
  void close_all();
  void resize(unsigned columns, unsigned rows) const;
  /// Sends any signal to the command. The helper receives the number as the value of SIGRTMIN.
  void signal(int number) const;
};

/// Starts the command with pipes, or with a terminal of that size. The descriptors are
/// non-blocking.
result<exec_process> begin_exec(const instance_driver& driver, const container& c,
                                const exec_spec& what, unsigned columns, unsigned rows);

}  // namespace muster::instances
