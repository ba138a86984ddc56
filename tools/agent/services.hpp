#pragma once
#include <string>

/// The guest agent's services. Each runs in its own process, which owns the connection.
namespace muster::agent {

/// Runs a command in the guest, and relays its input and output over the connection `line`.
/// @param request the content of a `message_type::command` message
void run_command(int line, const std::string& request);
/// Returns text lines that describe the guest's processes, memory, network interfaces and OS.
std::string facts();
/// Freezes the guest's file systems until the connection `line` ends, for at most 30 seconds.
void freeze_file_systems(int line);
/// These two functions act on the directories of a `message_type::mount` message, and return their
/// errors.
/// @param waits whether to wait for devices that the kernel has not detected yet
std::string mount_shares(const std::string& request, bool waits);
std::string unmount_shares(const std::string& request);
/// Brings hot-plugged CPUs and memory online.
void online_hotplugged_hardware();
/// Writes the files that the image's templates define. Their contents are read from `directory`.
void write_template_files(const std::string& directory);

/// Returns a file's contents; empty if it does not exist.
std::string text_of(const std::string& path);

}  // namespace muster::agent
