#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/machines/hardware.hpp"

/// Start and end of a machine, here or as one that comes from another member. For the helper, which
/// holds the instance's lock.
namespace muster::instances::machines {

/// Its QEMU, if that runs.
std::optional<process_mark> qemu_of(const container& c);
/// Whether the files in its directory are its own.
status check_own_files(const container& c);

/// One that has come whole goes on; else it boots.
status start_machine(const helper_wish& w);
status stop_machine(const helper_wish& w);
/// What a run that is over has left.
status tidy_machine(const helper_wish& w);
status pause_machine(const helper_wish& w);
status resume_machine(const helper_wish& w);
status fit_machine(const helper_wish& w);

/// Records the contents of read-only disks, so that the target of a move can compare its own.
status mark_read_only_disks(const container& c, hardware& all);
/// What was sent ahead of it has arrived: a QEMU waits for the rest.
status begin_incoming(const helper_wish& w);

// --- for musterd, too

/// Returns the block nodes that a live move mirrors.
std::vector<std::string> writable_nodes(const hardware& of);
/// Returns the new UUIDs of the volumes and their snapshots that come with an incoming VM.
string_map moved_volumes_in(const std::string& folder);
/// A socket that takes its disk, by NBD, or its memory.
result<int> incoming_line(const std::string& directory, bool for_memory);
/// Succeeds when it has all: a start would go on with it.
status confirm_incoming(const std::string& directory);
/// One that waits there is ended. Its files stay.
void end_incoming(const std::string& directory);

}  // namespace muster::instances::machines
