#pragma once
#include "actors/instances/drivers/drivers.hpp"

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
  int in = -1;  ///< write end of the command's stdin; with a terminal, a duplicate of `out`
  int input_guard = -1;  ///< see guarded_input.hpp; -1 with a terminal
  int out = -1;
  int err = -1;     ///< read end of the command's stderr; -1 with a terminal
  int exited = -1;  ///< pidfd of the helper process that runs the command

  /// Ends the input as complete.
  void close_stdin();
  /// Has the command and its children killed before they see an end of input. The same happens if
  /// musterd dies before `close_stdin`.
  void break_stdin();
  void close_all();
  void resize(unsigned columns, unsigned rows) const;
  /// Sends any signal to the command. The signal number travels as the value of a SIGRTMIN to the
  /// helper process, which then sends the actual signal.
  void signal(int number) const;
};

/// Starts a command in the instance, with pipes or with a terminal of the given size. The returned
/// descriptors are non-blocking.
result<exec_process> begin_exec(const instance_drivers& drivers, const container& c,
                                const exec_spec& what, unsigned columns, unsigned rows);

}  // namespace muster::instances
