#pragma once
#include "actors/instances/instances_actor.hpp"
#include "actors/pools/volumes/volume_upkeep.hpp"

namespace muster::instances {

/// What the state says whenever it is asked; `with` must live as long.
volumes::state_now state_of(const instances_settings& with);

/// Holds it, if it runs, to the limits that it has by now. Whether it has its devices is another
/// question: see instance_runtime::has_devices.
/// @errors errc::refused: the kernel does not take one
status hold_to_limits(const instance_drivers& drivers, const volumes::state_now& now,
                      const std::string& data_dir, const row_key& instance);

/// Of one that runs. Newer kernels take a soft limit of cgroup v1, and forget it. @errors
/// errc::refused
status check_soft_limit(const std::string& data_dir, object_id id, const string_map& config);

}  // namespace muster::instances
