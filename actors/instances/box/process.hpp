#pragma once
#include "schemas/basic/result.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace muster::instances {

/// Descriptors a child gets as 0, 1 and 2; -1: /dev/null.
struct child_io {
  int in = -1;
  int out = -1;
  int err = -1;
};
/// What a helper reads its message from.
constexpr int message_fd = 3;

/// Starts muster-box, the program that touches containers. Everything but 0, 1, 2 and the message
/// is closed in it, signals are as at the start of a program.
result<pid_t> spawn_box(const std::vector<std::string>& arguments, const child_io& io,
                        const std::string& message = {});

/// Starts a program that lies beside this one, with an empty environment.
result<pid_t> spawn_beside(const std::string& name, const child_io& io);

struct process_end {
  int code = 0;      ///< exit code, or 128 + signal
  std::string text;  ///< what it wrote to 2, at most 16 KiB
};
/// Whether a helper has done its work. @errors errc::refused with its words, or why it could not
/// run
status ended_well(const result<process_end>& ended);
/// Runs a helper to its end. @errors errc::timed_out after which it was killed, with its children.
result<process_end> run_box(const std::vector<std::string>& arguments,
                            std::chrono::milliseconds deadline, const std::string& message = {},
                            int in = -1);
/// The same, and what it writes to 1 goes to `take`, whose failure ends it. @errors errc::timed_out
/// when nothing has come for that long
result<process_end> run_box_into(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds silence, const std::string& message,
                                 const std::function<status(std::string_view)>& take);
/// Gives a body in parts; passes on what takes it says.
using part_source = std::function<status(const std::function<status(std::string_view)>&)>;
/// The same, and it reads what `give` gives from 0. A part that it does not take for `patience` is
/// an error, and so is an end later than that after the last one.
result<process_end> run_box_from(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds patience, const std::string& message,
                                 const part_source& give);
/// The same, and `talk` has both ends: it closes `to` when it has said all, and reads `from` to its
/// end. Within `patience` after that the helper has ended.
using talker = std::function<status(int to, int from)>;
result<process_end> run_box_with(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds patience, const std::string& message,
                                 const talker& talk);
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

/// Waits for a child; code as in process_end, 255 if its end cannot be known.
int wait_for_end(pid_t child);

}  // namespace muster::instances
