#pragma once
#include "schemas/basic/result.hpp"
#include "storage/instances/container_files.hpp"

#include <string>
#include <unistd.h>

/// The file locations of a virtual machine. Its directory is laid out like a container's: identity,
/// run and lock files, and a subdirectory (tree) for the current files and for each snapshot. A
/// tree holds the raw disk, the firmware variables, and the image's metadata and templates. So code
/// that copies, moves or replicates trees also works for VMs.
namespace muster::instances::vms {

/// The first argument of the helper process that monitors a VM.
constexpr const char* monitor_word = "machine-monitor";

/// The file name of the root disk among a VM's files.
constexpr const char* root_name = "/root.img";
/// The file among a VM's files in which swtpm keeps the TPM's permanent state.
constexpr const char* tpm_state_name = "tpm/tpm2-00.permall";
/// The directory among a VM's files with the memory that belongs to these disks. The VM removes the
/// directory before it runs.
constexpr const char* saved_state_name = "/state";
/// Prefix of the files in the run directory that say how each replica or vault last read the disks.
constexpr const char* disk_read_prefix = "read.";
/// Suffix of the directory that replaces a disk in an incremental backup.
constexpr const char* parts_suffix = ".parts";
/// The run directory within the instance's directory. It holds the sockets, CD-ROMs, hardware
/// description and log of the last run.
constexpr const char* run_name = "/machine";
/// The run directory of a VM that is arriving by a live move and has not been resumed yet.
constexpr const char* incoming_name = "/arrived-machine";
/// A directory among the files that are sent before a live migration. The target member makes it
/// the run directory of the arriving VM (`incoming_name`).
constexpr const char* precopy_directory_name = "/ahead";

/// Marker in the run directory: QEMU copies or exports a disk for the holder of the instance's
/// lock.
constexpr const char* mirrored_name = "/mirrored";
/// A marker file in the run directory. It says that QEMU has unplugged a device since the recorded
/// hardware was last compared with QEMU's.
constexpr const char* unplugged_name = "/unplugged";
/// File in the run directory: a `copy_outcome` that musterd has not reported yet.
constexpr const char* last_copy_name = "/last-copy";
/// File in an incoming VM's run directory: lines "OLD NEW" with the UUIDs of its moved volumes.
constexpr const char* moved_volumes_name = "/volumes";

/// Marker file in the instance's directory: the VM is or may be paused. It contains the reason, one
/// of the `halted_*` values.
constexpr const char* halted_name = "/halted";
constexpr const char* halted_by_pause = "paused";
/// The VM is paused for a copy or a move. No other member can run it yet, so it resumes on this
/// member if the copying process dies.
constexpr const char* halted_to_send = "sending";
/// Like `halted_to_send`, for a VM that a user had paused before, and that must stay paused.
constexpr const char* halted_to_send_paused = "sending while paused";
/// The VM is paused at the end of a move. Another member may have taken it over, which only the
/// cluster state can tell.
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

/// Returns the file that lists the disk parts in the last backup by `reader`. The list of a backup
/// in progress has the suffix ".next".
inline std::string parts_list_of(const std::string& directory, const std::string& reader) {
  return directory + run_name + "/parts." + reader;
}

/// Returns a failure for the action `what`, with the text of errno.
failure errno_failure(const std::string& what);

/// These two functions listen on or connect to a Unix socket in a directory whose path may have any
/// length. Both return a blocking descriptor.
result<int> listen_on_unix_socket(const std::string& directory, const std::string& name);
result<int> connect_to_unix_socket(const std::string& directory, const std::string& name);

/// Returns the directory that contains a VM's disk and auxiliary files.
/// @param tree a subdirectory of the instance's directory, such as a snapshot's; empty for the VM's
/// current files
std::string files_of(const container& c, const std::string& tree = {});

}  // namespace muster::instances::vms
