#pragma once
#include "actors/drills/rehearsal.hpp"

/// Fills the sandbox with the copy's root disk and volumes. These functions block.
namespace muster::drills {

/// Also checks that all files can be read, and in a `dir` pool that they equal what the owner has
/// sent.
status copy_from_replica(rehearsal& drill);
/// For an instance with `cluster.healing=recreate`. Its volumes are empty.
status copy_from_image(rehearsal& drill);
/// Restores the instance's newest backup.
status copy_from_vault(rehearsal& drill, const vault& from);

}  // namespace muster::drills
