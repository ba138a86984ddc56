#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

#include <functional>

/// Files that nobody wants any more: they are moved away, and go for good an hour
/// later. That hour is one of the machine: no clock that is set makes it shorter or longer.
namespace muster::instances {

/// Everything mounted at or below a folder, in the order in which it was mounted, except the
/// volumes of a volume driver.
std::vector<std::string> mounts_below(const std::string& folder);
/// Unmounts everything below a folder, the last mount first, except the mount points for which
/// `stays` holds. @errors errc::refused with what is busy
status unmount_below(const std::string& folder,
                     const std::function<bool(const std::string&)>& stays = {});

/// Moves a container's files, and what was logged of it, into the trash of the file system they
/// lie on. Nothing of it may run. @errors errc::refused: something is mounted there, or its pool
/// is not in its place
status move_to_trash(const std::string& data_dir, object_id id);
/// Folders beside each other in a container's directory that hold files of its own, by its record
/// or not: "upper", "tree-UUID", "snapshots/UUID".
std::vector<std::string> trees_in(const std::string& directory);
/// One of them. With `deletes_now`, the tree does not wait there. @errors errc::refused
status move_tree_to_trash(const std::string& data_dir, object_id id, const std::string& name,
                          bool deletes_now = false);
/// Anything, renamed into a trash folder of its file system.
status move_into(const std::string& data_dir, const std::string& trash, const std::string& what);
/// A file or folder below DIR/backups: into DIR/backups/trash. None there is none to move.
status move_backup_to_trash(const std::string& data_dir, const std::string& path);
/// What was thrown away last from that path is there again. False: there was none, or it was there.
bool take_backup_from_trash(const std::string& data_dir, const std::string& path);
/// A folder of a pool, like an unpacked image: DIR/storage-pools/POOL/trash. None there is none to
/// move.
status move_to_pool_trash(const std::string& data_dir, const std::string& pool,
                          const std::string& folder);
/// File in a folder of which nobody has deleted anything: other files have taken its place.
constexpr const char* replaced_name = "/replaced";
/// A file that marks the directory which an instance has left behind when it moved to another
/// member.
constexpr const char* moved_name = "/moved";
/// File in a folder whose instance went on from a replica: what it had written last is only there.
/// It lies there for a week.
constexpr const char* lost_name = "/lost";
/// A file that marks a directory whose instance has moved to another member, and has had no
/// complete replica since then. The directory stays in the trash for a week, unless its space is
/// needed.
constexpr const char* unreplicated_name = "/unreplicated";
struct unreplicated_mark {
  object_id instance;
  std::uint64_t generation = 0;  ///< of the instance after the move
  member_id owner;               ///< the target of the move
};
status mark_unreplicated(const std::string& directory, const unreplicated_mark& mark);
std::optional<unreplicated_mark> unreplicated_mark_of(const std::string& directory);
/// File in a folder that says what its record said last: see lost.hpp.
constexpr const char* record_name = "/record";
/// Makes it, if these are such files, before they go to the trash.
status note_if_lost(const std::string& data_dir, const instance& row);
/// What has lain there for an hour, in one pool; where a disk is nearly full, the oldest as well.
/// Recorded output of commands goes after two days. Files with `lost_name` never go early.
/// @param pool empty for the trash of the data directory and of the backups
/// @param swept receives the trash directories from which something was deleted
status sweep_trash(const std::string& data_dir, const std::string& pool,
                   std::vector<std::string>& swept);
/// Returns the paths in the trash that have `lost_name`, the oldest first.
std::vector<std::string> kept_after_failover(const std::string& data_dir);
/// Turns one of those into ordinary trash.
status release_kept_files(const std::string& path);
/// Returns whether the disk of `path` holds trash that a sweep may delete early.
bool has_ordinary_trash(const std::string& data_dir, const std::string& path);
/// Deletes the oldest ordinary trash on the disk of `path` until `bytes` fit there. Deletes nothing
/// if all of it would not be enough.
status reclaim_trash(const std::string& data_dir, const std::string& path, std::uint64_t bytes);
struct thrown_away {
  std::string pool;  ///< "default" for what lies in the data directory
  std::string path;
  std::uint64_t seconds_ago = 0;  ///< in which the server ran
};
/// All that is still there of it, the newest first.
std::vector<thrown_away> look_into_trash(const std::string& data_dir);
/// Whether something would go although its hour is not over.
bool is_trash_in_the_way(const std::string& data_dir, const std::string& pool);
/// The trash of a pool that goes becomes the server's own, as far as it is on the same file system.
void keep_trash(const std::string& data_dir, const std::string& trash);
/// All that was thrown into one folder, now.
void empty_trash(const std::string& trash);
/// What nobody has ever had goes without lying there. None there is none to remove.
status remove_at_once(const std::string& data_dir, const std::string& trash,
                      const std::string& what);

}  // namespace muster::instances
