#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>
#include <vector>

/// Replicas where the file system keeps no moments, for helper processes. A holder has a mirror: a
/// plain folder for each part, brought up to date by differences. The owner has only the list of
/// what lies there; the file `mark` with the holder says whether that list is true.
namespace muster::instances {

// --- with the owner: mirror_sending.cpp

/// The round in the message to descriptor 1, as what differs from `list`; nothing if nothing does.
/// The list of what the holder has then lies beside it, with `next_list` behind its name.
/// @param is_at_rest nobody can write to it meanwhile
status send_changes(const std::string& store, const std::string& directory, const std::string& list,
                    bool is_at_rest);
/// Writes the digest seed of `list` to descriptor 1, then those of `parts` that it lacks.
status print_unlisted(const std::string& list, const std::vector<std::string>& parts);
/// Adds the answer of `seed_snapshots`, which is in the file `answer`, to `list`. An answer with
/// another digest seed is a whole list, and replaces it.
status extend_list(const std::string& list, const std::string& answer);

// --- with the holder: mirror_taking.cpp

/// Its list to descriptor 1. A mirror begins with what this server still has of the instance.
status list_mirror(const std::string& store, const std::string& directory);
/// Creates new snapshots in the mirror as copies of its current files, so that the next sync sends
/// only how they differ. Writes their list to descriptor 1, with the mirror's new mark.
/// @param request separated by commas: the mirror's mark, the digest seed, then pairs of a
/// snapshot's part and the part to copy
status seed_snapshots(const std::string& store, const std::string& request);
/// From descriptor 0. A round that replaces a whole one is kept as a journal first, and counts from
/// then on.
status take_changes(const std::string& store, const std::string& came_ms);
/// What a journal says is in the mirror. The store is locked.
status finish_journal(const std::string& store);

// --- with the next owner: mirror_opening.cpp

/// `directory` says that its files are those of this round. They stay in the mirror, which is
/// whole if the instance does not follow. @errors errc::changed: there is another round by now
status open_mirror(const std::string& store, const std::string& directory,
                   const std::string& number);
/// It has followed: the parts lie as if another member had carried them there. Can be repeated.
status go_on_from_mirror(const std::string& directory, const std::function<void()>& tell);
/// The same of its volumes alone, as it was deleted before that.
status lay_mirrored_volumes(const std::string& store, const std::string& directory);

}  // namespace muster::instances
