#pragma once
#include "schemas/basic/result.hpp"

#include <sys/types.h>

/// A pipe ends in the same way whether its writer has finished or has died. So muster-box holds a
/// second write end of a command's input until musterd confirms that the input is complete. The
/// confirmation travels on a socket, the guard, which muster-box receives as its standard input.
namespace muster::host {

/// The descriptors that musterd creates for one command. The caller closes them.
struct guarded_pipe {
  int write_end = -1;  ///< non-blocking
  int guard = -1;      ///< closing the guard without `confirm_input` breaks the input
  int helper_end = -1;
};
result<guarded_pipe> make_guarded_pipe();
/// Tells muster-box that the pipe holds the last byte of the input.
void confirm_input(int guard);

/// The side of muster-box. Its descriptors stay open until the process exits.
class input_guard {
public:
  /// If standard input is a guard, replaces it by the pipe. Otherwise the result guards nothing.
  static result<input_guard> take();

  /// Becomes readable when the input is complete or broken; -1 if nothing is guarded any more.
  [[nodiscard]] int fd() const { return guard_; }
  /// Call when `fd` is readable. Ends a complete input, and returns false for a broken one.
  bool end_if_complete();
  /// Kills this process with its group, and every other reader of the input with its group. The
  /// input stays open meanwhile.
  [[noreturn]] void kill_command() const;

private:
  int guard_ = -1;
  int write_end_ = -1;
};

}  // namespace muster::host
