#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <unistd.h>

/// Where things of a virtual machine lie. Its directory is that of a container: identity, run,
/// lock, trees and snapshots. A tree holds its disk as a raw file, the variables of its firmware,
/// and metadata and templates of its image. So whatever copies, carries or replicates trees does so
/// for machines, too.
namespace muster::instances::machines {

/// In a tree.
constexpr const char* root_name = "/root.img";
/// In the directory: sockets, CD-ROMs, hardware and log of its last run.
constexpr const char* run_name = "/machine";
/// The same of one that is on its way here, and has not taken over yet.
constexpr const char* incoming_name = "/arrived-machine";
/// In the tree that is sent ahead of a live move: what becomes `incoming_name`.
constexpr const char* ahead_name = "/ahead";

/// In the folder of its run: QEMU copies its disk for whoever holds the lock.
constexpr const char* mirrored_name = "/mirrored";
/// In the folder of its run: a device has gone since the devices were last compared with QEMU's.
constexpr const char* unplugged_name = "/unplugged";
/// In the folder of its run: a `copy_outcome` that musterd has not reported yet.
constexpr const char* last_copy_name = "/last-copy";
/// In the folder of an incoming VM: lines "OLD NEW" with the UUIDs of the volumes that come along.
constexpr const char* moved_volumes_name = "/volumes";

/// In the directory: it stands still, or may. The file holds one of the words below.
constexpr const char* halted_name = "/halted";
constexpr const char* halted_by_pause = "paused";
/// Nobody else can run it yet: without its mover it goes on here.
constexpr const char* halted_to_send = "sending";
/// Another member may have taken it over: only the record tells.
constexpr const char* halted_to_hand_over = "handing over";

inline bool is_there(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }
inline bool has_run_here(const std::string& directory) { return is_there(directory + run_name); }
inline bool has_incoming(const std::string& directory) {
  return is_there(directory + incoming_name);
}
inline bool has_unplugged(const std::string& directory) {
  return is_there(directory + run_name + unplugged_name);
}
inline bool is_halted(const std::string& directory) { return is_there(directory + halted_name); }

/// With what errno says.
failure cannot(const std::string& what);

/// Sockets in a folder, however long its path is. Both give a descriptor that blocks.
result<int> listen_in(const std::string& folder, const std::string& name);
result<int> connect_in(const std::string& folder, const std::string& name);

}  // namespace muster::instances::machines
