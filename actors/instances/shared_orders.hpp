#pragma once
#include "actors/instances/instances_actor.hpp"

/// Decides which shared disks an order needs.
namespace muster::instances {

/// Attaches only the root disk and the volumes, so that snapshots do not delay a failover.
status attach_for_start(const instances_settings& with, const acting_member& me,
                        const instance& row);
/// A stop needs nothing, so it does not wait for the storage.
status attach_before(const instances_settings& with, const acting_member& me, const order& what,
                     const instance& row);
/// Stores the base image in the pool, if the order has changed the instance's image or pool.
status attach_after(const instances_settings& with, const order& what);
/// Attaches the disks of an instance that this member owns, by its current record.
status attach_current(const instances_settings& with, object_id id, bool with_snapshots);

}  // namespace muster::instances
