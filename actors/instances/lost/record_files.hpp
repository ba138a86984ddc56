#pragma once
#include "actors/instances/instances_actor.hpp"

/// Keeps the file `record` beside each instance and volume current. `incus admin recover` needs it.
namespace muster::instances {

/// Writes the record file of an instance, if this member owns it.
void write_record_of(const acting_member& me, const instance& row, const std::string& data_dir);
/// Writes the record file of an order's instance, before the order is acknowledged.
void write_record_after(const instances_settings& with, const order& what);
/// Writes the record files of the instances and volumes that changed since the last call.
void write_changed_records(instances_state& state, const acting_member& me,
                           const std::map<object_id, instance>& rows);

}  // namespace muster::instances
