#pragma once
#include <chrono>
#include <iostream>
#include <string>
#include <unistd.h>

namespace muster::tools {

/// Shows a person at a terminal that a long wait continues. Prints nothing for scripts.
class progress_printer {
public:
  /// Prints `text` and the elapsed time on stderr if the text has changed, or if the last line is
  /// ten seconds old. A wait of less than two seconds prints nothing.
  void update(const std::string& text) {
    using std::chrono::seconds;
    const auto now = clock::now();
    if (::isatty(STDERR_FILENO) == 0 || now - began_ < seconds(2)) return;
    if (text == printed_ && now - printed_at_ < seconds(10)) return;
    printed_ = text;
    printed_at_ = now;
    std::cerr << text << " (" << std::chrono::duration_cast<seconds>(now - began_).count()
              << " s)\n";
  }

private:
  using clock = std::chrono::steady_clock;
  clock::time_point began_ = clock::now();
  clock::time_point printed_at_;
  std::string printed_;
};

}  // namespace muster::tools
