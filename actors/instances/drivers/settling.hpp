#pragma once
#include "actors/instances/drivers/instance_store.hpp"
#include "schemas/acting_member.hpp"
#include "storage/instances/container_files.hpp"

#include <functional>

/// Containers that go to another pool of their member. Their files are gathered there beside where
/// they will lie; the record says so; then they take the old ones' place.
namespace muster::instances {

struct instances_settings;

/// An empty folder for what `next` will be. What an earlier attempt has left there is gone.
result<std::string> begin_gathering(const container& next);
/// What was gathered for `c`, as it is now, becomes its own; the old files go to the trash. Can be
/// repeated; nothing was gathered: it is as it was.
status settle_in_pool(const container& c);
/// What was gathered for nobody goes to the trash.
/// @param is_busy somebody works on the container
void drop_left_gatherings(const instances_settings& with,
                          const std::function<bool(object_id)>& is_busy);

}  // namespace muster::instances
