#pragma once
#include "schemas/state_view.hpp"
#include "storage/instances/inventory.hpp"

/// Compares the files of an instance or volume on this member with the object's record.
namespace muster::instances {

/// Returns the directory of an instance or volume on this member.
std::string directory_of(const state_view& s, const object& row, const std::string& data_dir);
/// Returns the name of the storage pool in which this member looks for the object's files.
std::string pool_of_files(const state_view& s, const object& row);
/// Returns whether the member `self` records the position of the object's files. It does so for
/// its own objects, once they have files in a local pool that outlives a reboot.
bool has_file_position(const state_view& s, member_id self, const object& row);

struct file_comparison {
  file_fault fault = file_fault::none;
  bool has_files = false;  ///< false if the files are missing, or could not be read
  /// The files know records that the cluster has lost, but agree with the present record.
  bool is_ahead = false;
  std::string message{};  ///< names both states, if there is a fault or the files are ahead
};
/// Returns the message for files that should be at `path`.
std::string describe_missing(const std::string& path);
/// The result can be wrong if the view is outdated, or while an operation changes the files.
file_comparison compare_files(const state_view& s, const object& row, const std::string& data_dir);
/// Returns whether `directory` is at the recorded position, so that the record describes its files.
bool is_at_recorded_position(const state_view& s, const object& row, const std::string& directory);

struct pool_directory_entry {
  std::string pool;
  std::string directory;
};
/// Finds files of the instance that are from a later generation than its record, in any pool of
/// this member. A move to another pool leaves them if the records are set back afterwards.
std::optional<pool_directory_entry> find_later_generation(const instance& i,
                                                          const std::string& data_dir);
/// Returns the files that this member has used since a move or failover that the records lack.
std::optional<lost_one> find_files_after_lost_move(const instance& i, member_id self,
                                                   const std::string& data_dir);
/// Makes way for an instance that arrives from another member: sets aside the files that this
/// member has used in a part of the history that the records lack. `incus admin recover` offers
/// these files.
status set_lost_move_aside(instance arriving, member_id self, const std::string& data_dir);

}  // namespace muster::instances
