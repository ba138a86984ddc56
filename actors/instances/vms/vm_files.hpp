#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <unistd.h>

/// The file locations of a virtual machine. Its directory is laid out like a container's: identity,
/// run, lock, trees and snapshots. A tree holds the raw disk, the firmware variables, and the
/// image's metadata and templates. So code that copies, moves or replicates trees also works for
/// VMs.
namespace muster::instances::vms {

/// The root disk, in a tree.
constexpr const char* root_name = "/root.img";
/// The run directory, in the instance's directory: sockets, CD-ROMs, hardware and log of the last
/// run.
constexpr const char* run_name = "/machine";
/// The run directory of an incoming VM that has not taken over yet.
constexpr const char* incoming_name = "/arrived-machine";
/// The directory that becomes `incoming_name`, in the tree that is sent ahead of a live move.
constexpr const char* ahead_name = "/ahead";

/// Marker in the run directory: QEMU mirrors the disk for the holder of the instance's lock.
constexpr const char* mirrored_name = "/mirrored";
/// Marker in the run directory: a device was unplugged since the last comparison with QEMU.
constexpr const char* unplugged_name = "/unplugged";
/// File in the run directory: a `copy_outcome` that musterd has not reported yet.
constexpr const char* last_copy_name = "/last-copy";
/// File in an incoming VM's run directory: lines "OLD NEW" with the UUIDs of its moved volumes.
constexpr const char* moved_volumes_name = "/volumes";

/// Marker in the instance's directory: the VM is or may be paused. It holds one of the words below.
constexpr const char* halted_name = "/halted";
constexpr const char* halted_by_pause = "paused";
/// No other member can run the VM yet, so it resumes here if the process that moves it dies.
constexpr const char* halted_to_send = "sending";
/// Another member may have taken the VM over. Only the cluster state can decide that.
constexpr const char* halted_to_hand_over = "handing over";

inline bool path_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }
inline bool has_run_here(const std::string& directory) { return path_exists(directory + run_name); }
inline bool has_incoming(const std::string& directory) {
  return path_exists(directory + incoming_name);
}
inline bool has_unplugged(const std::string& directory) {
  return path_exists(directory + run_name + unplugged_name);
}
inline bool is_halted(const std::string& directory) { return path_exists(directory + halted_name); }

/// Returns a failure for the action `what`, with the text of errno.
failure errno_failure(const std::string& what);

/// Listen on or connect to a Unix socket in a directory with a path of any length. Both return a
/// blocking descriptor.
result<int> listen_on_unix_socket(const std::string& directory, const std::string& name);
result<int> connect_to_unix_socket(const std::string& directory, const std::string& name);

}  // namespace muster::instances::vms
