#pragma once
#include "schemas/state_view.hpp"

#include <functional>

/// Custom volumes, and who uses them.
namespace muster::state {

/// All of that name in a pool: each member may have one. @param home project where volumes lie
std::vector<volume> volumes_named(const state_view& s, project_id home, std::string_view pool,
                                  std::string_view name);
/// That of one member.
std::optional<volume> find_volume(const state_view& s, project_id home, std::string_view pool,
                                  member_id owner, std::string_view name);
/// Name of its pool.
std::string pool_name(const state_view& s, const volume& v);
/// Instances and profiles with a device that is this volume.
std::vector<object> users_of_volume(const state_view& s, const volume& v);
/// What the driver of a member says of its instances: one can run that is not to run any more.
using runs_now = std::function<bool(object_id)>;
/// Instances that have it, and run or are to run.
std::vector<row_key> users_that_run(const state_view& s, const volume& v, const runs_now& runs);
/// @errors errc::bad_request: an instance that runs, or is to run, has it
status check_at_rest(const state_view& s, const volume& v, const runs_now& runs = {});
/// An instance or profile gets no volume that a server keeps its own files in.
status check_disks(const state_view& s, const object* before, const object& next);
/// The server key that has its member keep something there; empty: none.
std::string server_key_of(const state_view& s, const volume& v);

/// Keys of a member whose value is POOL/VOLUME.
inline constexpr std::string_view volume_keys[] = {"storage.backups_volume",
                                                   "storage.images_volume"};
/// The volume that such a value of a member names. @errors in Incus's words
result<volume> volume_for_server(const state_view& s, member_id owner, std::string_view value);

/// Checks the dependent disks of an instance or profile, and that it takes no other instance's
/// dependent volume.
status check_dependent_disks(const state_view& s, const object* before, const object& next);
/// Refuses the keys that a dependent volume cannot have.
status check_dependent_config(const volume& v);
/// Checks that the volume has only snapshots that were taken with those of the instance. Others
/// could be deleted with a snapshot of the same name.
status check_can_become_dependent(const state_view& s, const instance& i, const volume& v);
/// Returns the description that links a volume snapshot to the instance snapshot that it was taken
/// with.
std::string description_for(const instance_snapshot& of);
/// Returns the snapshots of dependent volumes that belong to `row`, if it is an instance snapshot.
std::vector<volume_snapshot> dependent_snapshots_of(const state_view& s, const object& row);
/// Returns the volumes that are deleted with the instance. The rollback of a failed creation
/// deletes none.
std::vector<volume> volumes_deleted_with(const state_view& s, const instance& i);
/// Returns the volume's URL for `used_by` lists, which names the member if only one can have the
/// volume.
std::string located_path_of(const state_view& s, const volume& v);

/// Returns whether another member has a volume of the same name, and no instance uses this volume.
/// Profiles that have the name then do not need this volume.
bool is_unused_namesake(const state_view& s, const volume& v);

}  // namespace muster::state
