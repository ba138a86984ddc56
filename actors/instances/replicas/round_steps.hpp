#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/replicas/replicas_core.hpp"

/// What rounds of subvolumes and of folders have in common, for helper processes.
namespace muster::instances {

/// Of the directory of an instance.
std::string data_dir_above(const std::string& directory);
/// With errno.
failure cannot_make_part(const std::string& what);

/// The note in the helper's message.
result<round_note> note_in_message();
/// Nothing behind it is read.
result<round_note> read_note_from(int fd);

/// Writes one line for each directory to descriptor 1: the bytes that it occupies.
status print_sizes(const std::vector<std::string>& directories);
/// Creates the btrfs subvolume `tree` with the contents of a plain directory. Data is shared.
status copy_into_subvolume(const std::string& plain, const std::string& tree);

/// Ends sessions with its files: what they wrote later would stay behind.
status end_file_sessions(const std::string& directory);

/// The lock of a store with its holder. Who still waits there for the rest of a round is ended: its
/// sender has given it up, or is lost.
result<container_lock> take_store(const std::string& store);
/// Whether this process waits for a round. It has the lock.
void note_waiting(const std::string& store, bool waits);
/// The note on descriptor 0, if that round may follow what the store has.
result<round_note> accept_round(const std::string& store, const std::string& came_ms);

/// The folder `coming` is that of a volume, or of its snapshot, from now on.
status settle_volume(const std::string& coming, const std::string& there, container_identity who,
                     const std::string& data_dir);

}  // namespace muster::instances
