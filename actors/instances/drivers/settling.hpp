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
/// Returns the instances for which files have been gathered in the pool.
std::vector<object_id> gatherings_in(const std::string& data_dir, const std::string& pool);
/// What was gathered for nobody goes to the trash. No order for the instance may run meanwhile.
void drop_left_gathering(const instances_settings& with, const std::string& pool, object_id id);

}  // namespace muster::instances
