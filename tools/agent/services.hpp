#pragma once
#include <string>

/// What the agent does for the server, each in a process of its own that has the connection.
namespace muster::agent {

/// @param wish see `said::command`
void run_command(int line, const std::string& wish);
/// Lines about processes, memory, interfaces and the system.
std::string facts();
/// Until the connection ends, or for half a minute.
void hold_frozen(int line);
/// Processors and memory that have just come are used from now on.
void wake_hardware();
/// Files of the image's templates, which lie in that folder.
void write_first_files(const std::string& folder);

/// Empty: there is no such file.
std::string text_of(const std::string& path);

}  // namespace muster::agent
