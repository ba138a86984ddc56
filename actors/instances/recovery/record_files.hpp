#pragma once
#include "actors/instances/instances_actor.hpp"

/// Maintains the file `record` next to the files of each instance and volume. It holds a copy of
/// the object's cluster record, which `incus admin recover` needs.
namespace muster::instances {

/// Writes the record file of an instance, if this member owns it.
void write_record_of(const acting_member& me, const instance& row, const std::string& data_dir);
/// Writes the file `record` of the instance that the queued operation `what` has worked on. Called
/// before the operation's result is reported to its requester.
void write_record_after(const instances_settings& with, const order& what);

}  // namespace muster::instances
