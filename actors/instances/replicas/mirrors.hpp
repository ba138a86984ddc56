#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>
#include <vector>

/// Replication on file systems without read-only snapshots, for helper processes. A replica member
/// has a mirror: a plain directory for each part, updated with differences. The owner keeps only a
/// list of the mirror's contents. The file `mark` on the replica member tells whether that list is
/// current.
namespace muster::instances {

// --- on the owner: mirror_sending.cpp

/// Writes the sync that the helper's message describes to stdout, as differences from `list`.
/// Writes nothing if there are none. Stores the resulting list next to `list`, with the suffix
/// `next_list`.
/// @param is_at_rest nothing can write to the files meanwhile
status send_changes(const std::string& store, const std::string& directory, const std::string& list,
                    bool is_at_rest);
/// Writes the digest seed of `list` to descriptor 1, then those of `parts` that it lacks.
status print_unlisted(const std::string& list, const std::vector<std::string>& parts);
/// Adds the answer of `seed_snapshots`, which is in the file `answer`, to `list`. An answer with
/// another digest seed is a whole list, and replaces it.
status extend_list(const std::string& list, const std::string& answer);

// --- on the replica member: mirror_receiving.cpp

/// Writes the mirror's list to stdout. A new mirror is seeded from the files that this member still
/// has of the instance.
status list_mirror(const std::string& store, const std::string& directory);
/// Creates new snapshots in the mirror as copies of its current files, so that the next sync sends
/// only how they differ. Writes their list to descriptor 1, with the mirror's new mark.
/// @param request separated by commas: the mirror's mark, the digest seed, then pairs of a
/// snapshot's part and the part to copy
status seed_snapshots(const std::string& store, const std::string& request);
/// Applies a sync from stdin. A sync that replaces a complete replica is first stored as a journal,
/// and is valid from then on.
status receive_changes(const std::string& store, const std::string& received_ms);
/// Applies a pending journal to the mirror. The caller holds the store's lock.
status finish_journal(const std::string& store);

// --- on the next owner: mirror_promotion.cpp

/// Records in `directory` that the instance's files are those of this sync. They stay in the
/// mirror, which remains complete if the instance does not move here.
/// @errors errc::changed: another sync has replaced this one
status open_mirror(const std::string& store, const std::string& directory,
                   const std::string& number);
/// Moves the parts out of the mirror once the instance has moved here, as if another member had
/// sent them. Idempotent.
status promote_mirror(const std::string& directory, const std::function<void()>& report);
/// Moves only the volumes out of the mirror, for an instance that was deleted before its parts
/// moved.
status promote_mirrored_volumes(const std::string& store, const std::string& directory);

}  // namespace muster::instances
