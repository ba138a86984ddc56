#pragma once
#include <string>

/// The guest agent's services. Each runs in its own process, which owns the connection.
namespace muster::agent {

/// Runs a command in the guest.
/// @param request see `said::command`
void run_command(int line, const std::string& request);
/// Returns lines that describe the processes, memory, interfaces and the system.
std::string facts();
/// Freezes the file systems until the connection ends, or for half a minute.
void freeze_file_systems(int line);
/// Brings hot-plugged CPUs and memory online.
void online_hotplugged_hardware();
/// Writes the files of the image's templates, which are in `directory`.
void write_template_files(const std::string& directory);

/// Returns a file's contents; empty if it does not exist.
std::string text_of(const std::string& path);

}  // namespace muster::agent
