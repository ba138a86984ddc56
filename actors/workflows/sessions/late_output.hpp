#pragma once
#include "schemas/basic/fault_point.hpp"

#include <chrono>
#include <cstdlib>
#include <string_view>

namespace muster::workflows {

/// Decides how long the output of an ended command is still read. Its children may hold the pipes
/// open, either to write a last line, as `tee` does, or because they are daemons.
class late_output {
public:
  /// Is appended to the command's standard error if `has_reached_limit`.
  static constexpr std::string_view limit_notice =
      "muster: stopped reading the output of background processes, because the limit of 10 s after "
      "the end of the command was reached; redirect their output to a file\n";

  /// Returns the usual limits, unless a test asks for a longer silence.
  static late_output with_test_hook() {
    late_output made;
    if (const char* seconds = test_wish("MUSTER_TEST_LATE_SILENCE_S"))
      made.silence_max_ = std::chrono::seconds(std::strtol(seconds, nullptr, 10));
    return made;
  }

  /// Accounts for one wait for output. Time spent waiting for a slow client must not be passed.
  void add_wait(std::chrono::steady_clock::duration waited, bool has_read) {
    total_ += waited;
    silence_ = has_read ? std::chrono::steady_clock::duration{} : silence_ + waited;
  }
  [[nodiscard]] bool has_reached_limit() const { return total_ >= std::chrono::seconds(10); }
  [[nodiscard]] bool is_over() const { return silence_ >= silence_max_ || has_reached_limit(); }

private:
  std::chrono::seconds silence_max_{1};
  std::chrono::steady_clock::duration total_{};
  std::chrono::steady_clock::duration silence_{};
};

}  // namespace muster::workflows
