#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>
#include <vector>

/// Replication on file systems without read-only snapshots. Runs in helper processes. A replica
/// member has a mirror: plain directories (parts) for the instance, its volumes and their
/// snapshots, updated with differences. The owner keeps only a list of the mirror's files. The file
/// `mark` on the replica member identifies the mirror's version, and so tells whether the owner's
/// list is current.
namespace muster::instances {

// --- on the owner: mirror_sending.cpp

/// Writes a sync to stdout, as differences from the file list at the path `list`. Writes nothing if
/// there are no differences. The message passed to the helper process is the sync's manifest.
/// Stores the resulting list next to `list`, with the suffix `next_list`.
/// @param is_at_rest true if nothing can write to the files meanwhile
status send_changes(const std::string& store, const std::string& directory, const std::string& list,
                    bool is_at_rest);
/// Writes the hash seed of the file list at the path `list` to stdout, followed by those directory
/// names in `parts` that the list lacks.
status print_unlisted(const std::string& list, const std::vector<std::string>& parts);
/// Merges the output of `seed_snapshots`, which is in the file `answer`, into the file list at the
/// path `list`. An output with a different hash seed is a complete list, and replaces the stored
/// list.
status extend_list(const std::string& list, const std::string& answer);

// --- on the replica member: mirror_receiving.cpp

/// Writes the list of the replica's files to stdout. An empty replica is first seeded from the
/// instance's files that this member still has.
status list_mirror(const std::string& store, const std::string& directory);
/// Creates new snapshots in the replica as copies of its current files, so that the next sync sends
/// only their differences. Writes the list of the new files to stdout, with the replica's new
/// version (mark).
/// @param request comma-separated values: the replica's mark, the hash seed, then pairs of a new
/// snapshot's directory and the directory to copy
status seed_snapshots(const std::string& store, const std::string& request);
/// Applies a sync from stdin to the replica. A sync that replaces a complete replica is first
/// stored as a journal, and is valid as soon as the journal is stored.
status receive_changes(const std::string& store, const std::string& received_ms);
/// Applies a pending journal to the replica. The caller holds the store's lock.
status finish_journal(const std::string& store);

// --- on the next owner: mirror_promotion.cpp

/// Prepares a failover: records in `directory` that the instance's files are those of the sync with
/// this number. The files stay in the replica, which remains complete if the instance does not move
/// to this member.
/// @errors errc::changed: another sync has replaced the requested sync
status open_mirror(const std::string& store, const std::string& directory,
                   const std::string& number);
/// Moves the files out of the replica once this member owns the instance. The result is the same as
/// if another member had sent the files. Idempotent.
status promote_mirror(const std::string& directory, const std::function<void()>& report);
/// Moves only the volumes out of the replica, for an instance that was deleted before
/// `promote_mirror` ran.
status promote_mirrored_volumes(const std::string& store, const std::string& directory);

}  // namespace muster::instances
