#pragma once
#include "actors/workflows/vaults/restore_request.hpp"
#include "actors/workflows/vaults/saved_record.hpp"

/// Decides what restoring one backup on this member means, and checks every precondition. Planning
/// changes nothing: the records are tried on a copy of the state.
namespace muster::workflows {

struct planned_volume {
  saved_volume from;
  volume row;
  std::string pool;
};

struct restore_plan {
  project in;                       ///< is created if it is missing
  std::vector<profile> profiles{};  ///< to create; one with an id replaces an empty one
  std::vector<planned_volume> volumes{};
  std::optional<instance> next{};
  instances::container root{};  ///< what the files of `next` are laid out for
  bool has_record = false;      ///< `next` exists, and has lost its files
  bool is_complete = false;     ///< an interrupted attempt has restored it
  bool starts = false;
  std::string replaced_by{};  ///< not empty: a replica that this application no longer needs
  std::vector<std::string> actions{};  ///< for the user: what will be created, and its space
  std::vector<std::string> remarks{};  ///< for the user: what survives, and side effects
};

/// Blocks while a pool is being set up. @errors the conflict or the unmet precondition
result<restore_plan> plan_restore(const context& ctx, const caller& by, const vault& v,
                                  const restore_request& request, saved_record saved);
/// Returns the uuid of a copy. It is the same on each attempt, so that a repeat finds the copy.
std::string uuid_of_copy(const std::string& origin, const std::string& destination);
/// Refuses if a member that has an object is offline: its record says nothing about its files.
status check_owner_online(const context& ctx, const state_view& s, member_id owner,
                          const std::string& what);

}  // namespace muster::workflows
