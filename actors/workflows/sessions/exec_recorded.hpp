#pragma once
#include "actors/instances/drivers/drivers.hpp"

namespace muster::workflows {

/// Of each of the two; what comes behind is thrown away.
constexpr std::size_t exec_recorded_bytes_max = 16u << 20;

/// Runs a command whose output goes to two new files of the directory. Gives its exit code.
result<int> exec_recorded(const instances::instance_drivers& drivers, const instances::container& c,
                          const instances::exec_spec& what, const std::string& directory,
                          const std::vector<std::string>& files);

std::vector<std::string> list_recorded_output(const std::string& directory);
/// Returns the content of a recorded output file.
/// @param name a client's text; only the names of output files are accepted
result<std::string> read_recorded_output(const std::string& directory, const std::string& name);
/// Returns whether `name` was an output file, and has been deleted.
bool delete_recorded_output(const std::string& directory, const std::string& name);

}  // namespace muster::workflows
