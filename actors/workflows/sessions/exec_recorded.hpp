#pragma once
#include "actors/instances/drivers/drivers.hpp"

namespace muster::workflows {

/// Limits each recorded output of a command in a restricted project.
constexpr std::uint64_t restricted_recording_bytes_max = 1U << 30;

/// Runs a command whose output goes to two new files of the directory. Gives its exit code. If the
/// output cannot be stored, kills the command and fails.
result<int> exec_recorded(const instances::instance_drivers& drivers, const instances::container& c,
                          const instances::exec_spec& what, const std::string& directory,
                          const std::vector<std::string>& files, bool is_restricted);

std::vector<std::string> list_recorded_output(const std::string& directory);
/// Returns the path of a recorded output file, or nothing if the file does not exist.
/// @param name a client's text; only the names of output files are accepted
std::optional<std::string> recorded_output_path(const std::string& directory,
                                                const std::string& name);
/// Returns whether `name` was an output file, and has been deleted.
bool delete_recorded_output(const std::string& directory, const std::string& name);

}  // namespace muster::workflows
