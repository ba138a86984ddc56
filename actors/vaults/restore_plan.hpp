#pragma once
#include "actors/vaults/restore_request.hpp"
#include "actors/vaults/saved_record.hpp"

/// Plans the restore of one backup on this member, and checks every precondition. Planning changes
/// nothing: the new records are tried on a copy of the state.
namespace muster::workflows {

struct planned_volume {
  saved_volume from;
  volume row;
  std::string pool;
};

struct restore_plan {
  project in;  ///< the destination project, which is created if it is missing
  /// The profiles to create; a profile with an id replaces an existing empty profile.
  std::vector<profile> profiles{};
  std::vector<planned_volume> volumes{};
  std::optional<instance> next{};
  /// The container that `next` will be. It determines the pool into which the files are restored.
  instances::container root{};
  /// Whether the instance `next` still has a record, and has only lost its files.
  bool has_record = false;
  /// Whether an earlier, interrupted attempt has already restored the object.
  bool is_complete = false;
  bool starts = false;
  /// If not empty, the saved instance is not restored, because the application of this name has
  /// replaced it with another instance.
  std::string replaced_by{};
  /// Lines for the user that say what will be created, and how much space it needs.
  std::vector<std::string> actions{};
  /// Lines for the user about surviving objects and side effects.
  std::vector<std::string> remarks{};
};

/// Plans the restore of one backup on this member. Blocks the calling thread while a pool is being
/// set up.
/// @errors the conflict or the unmet precondition
result<restore_plan> plan_restore(const context& ctx, const caller& by, const vault& v,
                                  const restore_request& request, saved_record saved);
/// Returns the uuid for a restored copy of an instance. The uuid is the same on each attempt, so
/// that a repeated restore finds the copy.
std::string uuid_of_copy(const std::string& origin, const std::string& destination);
/// Fails if the owner of an existing object is offline, because the record alone does not show
/// whether the object's files still exist.
status check_owner_online(const context& ctx, const state_view& s, member_id owner,
                          const std::string& what);

}  // namespace muster::workflows
