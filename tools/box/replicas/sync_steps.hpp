#pragma once
#include "storage/instances/container_files.hpp"
#include "storage/instances/replicas_core.hpp"

/// Steps of a replica update (sync) that are the same for btrfs subvolumes and for plain
/// directories. Runs in helper processes (muster-box).
namespace muster::instances {

/// Reads a sync's manifest from the descriptor, without consuming the data after it.
result<sync_manifest> read_manifest_from(int fd);

/// Writes one line for each directory to stdout: the bytes that it occupies.
status print_sizes(const std::vector<std::string>& directories);

/// Ends the sessions that access the instance's files, because later writes would not be sent.
status end_file_sessions(const std::string& directory);

/// Locks the replica directory `store` on the receiving member. If the process that holds the lock
/// is still waiting for the rest of an update, that process is killed, because its sender has given
/// up or is lost.
result<container_lock> lock_store(const std::string& store);
/// Records whether this process, which holds the replica store's lock, is waiting for the data of a
/// sync. `lock_store` may kill a waiting process.
void record_waiting(const std::string& store, bool waits);
/// Reads a sync's manifest from stdin, and returns it if that sync may replace the stored sync.
result<sync_manifest> accept_sync(const std::string& store, std::uint64_t received_ms);

/// Prepares an instance's files for a promotion or move: `fill` writes them to a temporary
/// directory, which then becomes `arrived` in the instance's `directory`. If `fill` fails, the
/// files of an earlier call stay, because an overlapping promotion may be about to use them.
status prepare_arrival(const std::string& directory,
                       const std::function<status(const std::string&)>& fill);

/// Renames the directory `incoming` to `there`, and records that it belongs to the volume or volume
/// snapshot `who`.
status install_volume_directory(const std::string& incoming, const std::string& there,
                                container_identity who, const std::string& data_dir);

}  // namespace muster::instances
