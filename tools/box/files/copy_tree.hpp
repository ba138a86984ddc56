#pragma once
#include "schemas/basic/result.hpp"
#include "storage/write_error_watch.hpp"

#include <functional>
#include <string>
#include <sys/types.h>

namespace muster::instances {

/// Copies a folder with all that a root file system can hold: owners, modes, times, hard links,
/// extended attributes, holes. Data is shared where the file system can. `to` must not be there; it
/// is on the disk when this succeeds. For a helper process.
/// @param tell is called while it gets on. @errors errc::unavailable: the disk takes no more
status copy_tree(const std::string& from, const std::string& to, const std::function<void()>& tell);
/// Like `copy_tree`, but does not sync the copy. Both paths must be on one file system.
status copy_tree_unsynced(const std::string& from, const std::string& to,
                          const std::function<void()>& tell);

/// Waits for a child that writes much below `folder`. What it has written goes to the disk all the
/// while: others who write there never wait for all of it. @param disk known before the child
/// began.
/// @param child negative: there is none.
/// @errors errc::unavailable: the disk takes no more, and the child was ended; errc::refused
status follow_writer(const storage::write_error_watch& disk, pid_t child, const std::string& folder,
                     const std::function<void()>& tell);

/// Creates the btrfs subvolume `tree` with the contents of a plain directory. The copy shares its
/// data blocks with the source.
status copy_into_subvolume(const std::string& plain, const std::string& tree);

/// Tells musterd that the command makes progress. The command goes on if musterd has stopped
/// reading.
void report_progress();

}  // namespace muster::instances
