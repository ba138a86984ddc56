#pragma once
#include "schemas/state_view.hpp"
#include "storage/instances/inventory.hpp"

#include <set>

/// Instances and custom volumes whose files are here and whose records are not, as after a restore
/// from a backup. Beside its files lies what the records said of each last.
namespace muster::instances {

/// Writes what the state says of it to the folder that holds its files, if that has changed. What
/// fails is done at a later change. @param noted the last change that was written
void note_record(const state_view& s, const object& row, const std::string& folder,
                 log_index& noted);
/// Returns the records of an instance or volume from the cluster state.
last_record current_record(const state_view& s, const object& row);

/// All on the pools of this member, also of clusters that it was in before, and instances of which
/// the records say that their files are lost.
std::vector<lost_one> find_lost(const state_view& s, const std::string& data_dir);

/// Returns the directories in which this member has run an instance after a move or failover that
/// the records lack, while the instance has continued on another member.
std::vector<lost_one> find_abandoned_branches(const state_view& s, member_id self,
                                              const std::string& data_dir);
/// Renames such a directory, so that `find_lost` offers it as a copy and no cleanup touches it.
status set_branch_aside(const lost_one& branch, const std::string& data_dir);
bool is_branch_set_aside(const lost_one& found);

/// A directory of an instance or volume that has no record and cannot be recovered.
struct unusable_directory {
  std::string pool;
  std::string path;
  std::string reason;
};
/// Returns the directories on this member's pools that `find_lost` has to leave out.
std::vector<unusable_directory> find_unusable(const state_view& s, const std::string& data_dir);

/// What was deleted lately and is not thrown away yet, the newest first.
struct deleted_one {
  lost_one what;
  std::uint64_t seconds_ago = 0;
  /// Its instance went on from a replica: it is called after that one, and comes back beside it.
  bool is_left_behind = false;
  /// The instance moved to another member before it was deleted, so these are not its last files.
  bool has_moved = false;
  /// The instance that has left these files behind in a move, and has had no complete replica
  /// since then. If set, `is_left_behind` is true.
  object_id unreplicated{};
  /// Returns what follows the name of an object that was left behind.
  [[nodiscard]] const char* suffix() const;
};
std::vector<deleted_one> find_deleted(const std::string& data_dir);
struct volume_key {
  std::string pool;
  std::string name;
};
/// The custom volumes that such an instance had went on, too: it gets what was left of them. Gives
/// how they are called.
std::vector<volume_key> set_volumes_apart(const state_view& s, deleted_one& left);
/// Returns a volume that a move has left in its pool instead of in the trash, because the new owner
/// never confirmed its files.
/// @param key a result of `set_volumes_apart` for `left`
std::optional<lost_one> find_unconfirmed_volume(const state_view& s, const std::string& data_dir,
                                                const deleted_one& left, const volume_key& key);
/// Of folders without a record, those of volumes that went on from a replica, and of their
/// snapshots.
std::set<std::string> volumes_left_behind(const state_view& s,
                                          const std::vector<std::string>& folders);
/// Moves the directories of a deleted volume and its snapshots from the trash back to their pool.
/// They return to the trash if they get no record.
/// @errors errc::refused
result<lost_one> put_volume_back(const lost_one& deleted, const std::string& data_dir);

/// At the first start of a version that notes what the server has begun.
void note_old_folders(const std::string& data_dir);

/// It has never run: its image has all that it has.
bool has_no_files_yet(const lost_one& lost);
/// The files of a lost instance become those of `next`, which is to be created. Can be repeated.
/// They stay without a record. @errors errc::refused: it runs
status take_up(const lost_one& lost, const container& next);
/// It has a record: without one its files are left over from now on.
status own(const container& it);

}  // namespace muster::instances
