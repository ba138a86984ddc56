#pragma once
#include "actors/workflows/calls.hpp"
#include "actors/workflows/volumes/volume_work.hpp"

/// Transfers the files of custom volumes to another member.
namespace muster::workflows {

/// Moves volume directories to the trash after other directories have replaced them.
void discard(const volumes::places& all);
/// Deletes volume directories that never had a record.
void remove(const volumes::places& all);

/// The volume directories, by uuid, that another member has received or will receive in a pool.
struct arrival {
  member at;
  calls::volume_directories directories;
};
/// Checks that the receiving member has the volumes' files. Members of earlier versions do not
/// support this request, and pass the check.
/// @param keeps whether the member also keeps the files until their record exists
/// @errors errc::unavailable
status confirm_files(const context& ctx, const caller& by, const arrival& what, bool keeps);
/// Asks the receiving member to delete the directories. If that fails, the member cleans up later.
void drop_arrived_files(const context& ctx, const caller& by, const arrival& what,
                        bool is_unrecorded);

}  // namespace muster::workflows
