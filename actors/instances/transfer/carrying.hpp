#pragma once
#include "actors/instances/snapshots/keeping.hpp"

/// Orders about instances that go to another member. Their files are there before the record says
/// so, and stay here until the new owner has told that it has them.
namespace muster::instances {

/// The files of the instance to the `parcel`, whose `take` ends with an empty part; then
/// the instance itself to its owner. Without one it stays, and only a copy goes.
/// @errors errc::changed: it was changed before its turn had come, or on the way
/// @errors errc::bad_request: it runs; errc::busy; errc::unknown_outcome
status send_away(const subject& of, const transfer_request& parcel);
/// On the new owner: they are. @errors errc::refused
status check_arrived(const subject& of);

/// Files that came for an instance which did not follow go to the trash. No late command names
/// them any more then.
void drop_left_arrivals(const instances_settings& with, const acting_member& me);

}  // namespace muster::instances
