#pragma once
#include "actors/host/process/process.hpp"
#include "schemas/box/requests.hpp"

/// Runs commands of muster-box, each in its own process. All functions but `spawn` block. If the
/// command fails, they return errc::refused with its error message.
namespace muster::box {

/// Starts the command and returns its pid. The process inherits no other descriptors, and has the
/// default signal handling.
result<pid_t> spawn(const request& what, const host::child_io& io);

/// Runs the command. At the deadline, the process is killed with its children.
/// @param in the command's stdin; -1: /dev/null
/// @param exit_code receives the exit code, or 128 + signal, unless this function killed the
/// process
status run(const request& what, std::chrono::milliseconds deadline, int in = -1,
           int* exit_code = nullptr);
/// Runs the command and passes its stdout to `take`, if set. The command is killed when `take`
/// fails, or when the command writes nothing for `idle_timeout`.
status run_into(const request& what, std::chrono::milliseconds idle_timeout,
                const part_sink& take = {}, int* exit_code = nullptr);
/// Runs the command and returns its stdout.
result<std::string> output_of(const request& what, std::chrono::milliseconds idle_timeout);
/// Runs the command with `give` as its stdin. The command must accept each chunk, and exit after
/// the last one, within `idle_timeout`.
status run_from(const request& what, std::chrono::milliseconds idle_timeout,
                const part_source& give);
/// Runs the command while `talk` uses its stdin and stdout. The command must exit within `timeout`
/// after `talk` has returned.
status run_with(const request& what, std::chrono::milliseconds timeout, const talker& talk);

/// Runs a command that wraps an external program, such as restic, and returns the program's output.
/// @param keep_going called several times a second; an error aborts the program
/// @param said receives the output, even if the program fails
result<std::string> external_output(const request& what, std::chrono::milliseconds silence,
                                    const std::function<status()>& keep_going,
                                    std::string* said = nullptr);

}  // namespace muster::box
