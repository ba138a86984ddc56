#pragma once
#include "schemas/box/container.hpp"

#include <chrono>
#include <functional>

/// Runs external programs, which may take hours, from a helper process. The helper writes a dot to
/// stdout whenever the program has made progress, and a space while it has not. At the end it
/// writes a line break, followed by the program's output.
namespace muster::instances {

/// Returns a null-terminated pointer array for `exec`.
std::vector<char*> exec_arguments(std::vector<std::string>& words);

struct external_program {
  /// The program and its arguments; the program has the same name as its Debian package.
  std::vector<std::string> command;
  string_map environment{};  ///< added to this process's environment
  /// The program's output directories; the program is killed if the disk of one is nearly full.
  std::vector<std::string> written{};
  int processes = -1;           ///< descriptor of /proc, if this process can no longer see it
  std::uint64_t bytes_max = 0;  ///< limit of bytes read and written; 0: no limit
  bool discards_output = false;
};
/// Runs the program. It is killed when this process exits or stdout has no reader. Its error
/// messages go to stderr.
/// @errors errc::refused without a message if the program itself failed
status run_external(external_program what);

}  // namespace muster::instances
