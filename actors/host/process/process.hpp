#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/streams.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace muster::host {

/// Descriptors a child gets as 0, 1 and 2; -1: /dev/null.
struct child_io {
  int in = -1;
  int out = -1;
  int err = -1;
};
/// What a helper reads its message from.
constexpr int message_fd = 3;

/// Starts a program that lies beside this one, with an empty environment.
result<pid_t> spawn_beside(const std::string& name, const child_io& io);

struct process_end {
  int code = 0;      ///< exit code, or 128 + signal
  std::string text;  ///< what it wrote to 2, at most 16 KiB
};
/// Whole, in a helper; the descriptor is closed. @errors errc::corrupt, errc::too_large
result<std::string> take_message();

/// Where a program of the system lies; empty: in none of the usual folders.
std::string find_program(const std::string& name);
/// Whether a program of the system is in the usual folders.
bool has_program(const std::string& name);
/// Runs a program of the system to its end, found in the usual folders whatever PATH says. Gives
/// what it wrote. @param package Debian's that has it; null: it is one that many need. @errors
/// errc::refused with its own words, or with the package that is missing; errc::timed_out after
/// which it was killed.
result<std::string> run_program(const std::vector<std::string>& command,
                                std::chrono::milliseconds deadline, const char* package = nullptr);

/// Like `run_program`, but returns only the standard output, which may have any length.
/// @param idle_timeout the program is killed if it writes nothing for this long
result<std::string> program_output(const std::vector<std::string>& command,
                                   std::chrono::milliseconds idle_timeout, const char* package);
/// Runs a system program with this process's standard streams and process group. Only for
/// muster-box, whose caller enforces the deadline.
status run_attached(const std::vector<std::string>& command, const char* package);

/// Starts a system program in a process group of its own. The program is killed when the calling
/// thread ends.
/// @param environment NAME=VALUE; takes precedence over the environment of this process
result<pid_t> start_program(const std::vector<std::string>& command,
                            std::vector<std::string> environment, const child_io& io,
                            const char* package);

/// Waits for a child; code as in process_end, 255 if its end cannot be known.
int wait_for_end(pid_t child);

}  // namespace muster::host
