#pragma once
#include "actors/state/volumes.hpp"

#include <functional>

/// Keeps an old configuration from making a volume dependent again. Only an explicit request may
/// tie an existing volume to an instance, because the instance's deletion then deletes the volume.
namespace muster::state {

/// Turns each dependent disk of `i` into an ordinary disk, unless `stays_dependent` accepts its
/// volume. Returns the names of the volumes that are no longer dependent.
std::vector<std::string> release_volumes(const state_view& s, instance& i,
                                         const std::function<bool(const volume&)>& stays_dependent);

/// Returns whether the volume currently depends on the instance with this id.
bool depends_on(const state_view& s, const volume& v, object_id instance_id);

/// Keeps only those disks of a restored configuration dependent whose volumes currently depend on
/// the instance. Does nothing below the level `seventh`.
void keep_volumes_released(const state_view& s, instance& restored);

}  // namespace muster::state
