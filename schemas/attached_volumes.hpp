#pragma once
#include "schemas/state_view.hpp"

namespace muster {

/// The key that `muster adopt` sets on the instances and volumes that it creates. The first use of
/// the object removes the key, and `muster adopt` overwrites only objects that still have it.
constexpr const char* adopted_unused_key = "user.adopted.unused";

/// The configuration key that marks a volume whose files exist only inside an instance's replicas.
/// Its value is the id of that instance.
constexpr const char* kept_for_key = "volatile.kept_for";

/// A custom volume that is attached to an instance on its member.
struct attached_volume {
  volume row;
  std::string pool;        ///< the pool's name
  bool is_shared = false;  ///< whether another instance on the same member uses the volume too
};
/// Returns the instance's custom volumes, each once. A volume that exists only inside the replicas
/// of an instance belongs to that instance alone, even if devices of other instances name it.
std::vector<attached_volume> volumes_of(const state_view& s, const instance& i);
/// Returns those volumes of the instance that exist only inside its replicas.
std::vector<attached_volume> kept_volumes_of(const state_view& s, const instance& i);
/// Returns the instance whose replicas hold the only copy of the volume, if there is one.
std::optional<instance> instance_with_only_copy(const state_view& s, const volume& v);

/// Returns why the volume cannot move to other members with its instance's files; empty if it can.
/// @param root_pool the pool of the instance's files
std::string volume_move_obstacle(const attached_volume& v, const std::string& root_pool);
/// Returns whether the member `on` has a volume with the same project, pool and name as `v`.
bool has_volume_with_same_name(const state_view& s, const volume& v, member_id on);

/// The volume key that allows an instance to use another member's volume of the same name after a
/// move or a failover. Both volumes need the key.
constexpr const char* interchangeable_key = "cluster.interchangeable";
/// Returns why the instance must not go to the member `to`, where one of its devices would name
/// another volume than the volume that it writes to now; empty if there is no such device.
std::string volume_swap_obstacle(const state_view& s, const instance& i, member_id to);

/// The key of a disk device that asks to tie its volume to the instance. A volume's configuration
/// never has the key: the API derives it from `instance_owning`.
constexpr const char* dependent_key = "dependent";
bool is_dependent_disk(const string_map& device);
device_map dependent_disks_in(device_map devices);
/// Returns the volumes on the instance's member that its dependent disks name, by the names of the
/// devices. For a configuration that is not yet stored, these volumes may not depend on the
/// instance.
std::map<std::string, attached_volume> volumes_of_dependent_disks(const state_view& s,
                                                                  const instance& i);
/// Returns the volumes that depend on the instance, by the names of their devices.
std::map<std::string, attached_volume> dependent_volumes_of(const state_view& s, const instance& i);
/// Returns the instance that the volume depends on, if there is one.
std::optional<instance> instance_owning(const state_view& s, const volume& v);

}  // namespace muster
