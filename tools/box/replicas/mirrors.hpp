#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>
#include <vector>

/// Replication on file systems without read-only snapshots. Runs in helper processes. Such a
/// replica is called a mirror. It consists of plain directories for the instance, its volumes and
/// their snapshots. Each update (sync) sends only differences, which the owner finds by keeping a
/// list of the mirror's files. The file `mark` next to the mirror identifies the mirror's version,
/// and so tells whether the owner's list is current.
namespace muster::instances {

// --- on the owner: mirror_sending.cpp

/// Writes an update of a replica to stdout: the differences between the instance's files and the
/// list of the replica's files at the path `list`. Writes nothing if there are no differences.
/// `manifest` describes the update. Stores the resulting list next to `list`, with the suffix
/// `next_list`.
/// @param is_at_rest true if nothing can write to the files meanwhile
status send_changes(const std::string& store, const std::string& directory, const std::string& list,
                    bool is_at_rest, const std::string& manifest);
/// Reads the list of a replica's files at the path `list`. Writes to stdout the seed of the list's
/// hashes, and then each directory name in `parts` that the list does not contain.
status print_unlisted(const std::string& list, const std::vector<std::string>& parts);
/// Merges the output of `seed_snapshots`, which is in the file `answer`, into the file list at the
/// path `list`. If the output's hashes use a different seed than the stored list, the output lists
/// the whole replica, and replaces the stored list.
status extend_list(const std::string& list, const std::string& answer);

// --- on the replica member: mirror_receiving.cpp

/// Writes the list of the replica's files to stdout. If the replica is empty and this member still
/// has old files of the instance, the replica is first filled with a copy of them.
status list_mirror(const std::string& store, const std::string& directory);
/// Creates the directories for new snapshots in the replica by copying the replica's current files.
/// The owner then has to send only how each snapshot differs from that copy. Writes the list of the
/// copied files to stdout, with the identifier of the replica's new version.
/// @param request comma-separated values: the replica's mark, the hash seed, then pairs of a new
/// snapshot's directory and the directory to copy
status seed_snapshots(const std::string& store, const std::string& request);
/// Reads an update from stdin and applies it to the replica. If the replica is complete, the update
/// is first stored in a journal file. The update counts as received once that file is on disk, even
/// if it has not been applied yet.
status receive_changes(const std::string& store, std::uint64_t received_ms);
/// Makes a complete replica from the files that the instance has left on this member: see
/// `former_replica`. The caller holds the lock of the directory `store`.
status make_mirror_of_former_files(const std::string& store, const std::string& directory,
                                   const sync_manifest& former);
/// Applies the update in the journal file to the replica, if there is such a file. The caller holds
/// the lock of the directory `store`.
status finish_journal(const std::string& store);

// --- on the next owner: mirror_promotion.cpp

/// Prepares a failover: records in `directory` that the instance's files are those that the replica
/// received with the update (sync) of this number. The files stay in the replica, which remains
/// complete if the instance does not move to this member.
/// @errors errc::changed: a newer update has replaced the requested one
status open_mirror(const std::string& store, const std::string& directory, std::uint64_t number);
/// Moves the replica's files into the instance's directory, once this member owns the instance. The
/// result is the same as if another member had sent the files. Idempotent.
status promote_mirror(const std::string& directory, const std::function<void()>& report);
/// Moves only the volumes out of the replica, for an instance that was deleted before
/// `promote_mirror` ran.
status promote_mirrored_volumes(const std::string& store, const std::string& directory);

}  // namespace muster::instances
